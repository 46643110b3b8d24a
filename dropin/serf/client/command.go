package client

import (
	"net"

	"github.com/swimguard/memberlist/serf/coordinate"
)

// A Member is a member of the cluster as the agent sees it.
type Member struct {
	Name   string
	Addr   net.IP
	Port   uint16
	Tags   map[string]string
	Status string // "alive", "leaving", "left" or "failed"

	ProtocolMin, ProtocolMax, ProtocolCur uint8 // versions of memberlist's protocol
	DelegateMin, DelegateMax, DelegateCur uint8 // versions of Serf's protocol
}

// Join makes the agent join through addrs, and returns how many of them answered. With replay,
// the agent also gets the user events that were sent before.
func (c *RPCClient) Join(addrs []string, replay bool) (int, error) {
	var reply struct{ Num int }
	err := c.call("join", fields{"Existing": addrs, "Replay": replay}, &reply)
	return reply.Num, err
}

// Leave makes the agent leave the cluster and stop.
func (c *RPCClient) Leave() error { return c.call("leave", nil, nil) }

// ForceLeave declares that a failed member has left.
func (c *RPCClient) ForceLeave(node string) error {
	return c.call("force-leave", fields{"Node": node}, nil)
}

// ForceLeavePrune is like ForceLeave, and also removes the member from all lists.
func (c *RPCClient) ForceLeavePrune(node string) error {
	return c.call("force-leave", fields{"Node": node, "Prune": true}, nil)
}

// Members returns all members, also those that have failed or left.
func (c *RPCClient) Members() ([]Member, error) { return c.members("members", nil) }

// MembersFiltered returns the members that match all filters. Each filter is a regular expression
// for the whole value. An empty status or name matches every member.
func (c *RPCClient) MembersFiltered(tags map[string]string, status, name string) ([]Member, error) {
	return c.members("members-filtered", fields{"Tags": tags, "Status": status, "Name": name})
}

func (c *RPCClient) members(command string, body fields) ([]Member, error) {
	var reply struct{ Members []Member }
	err := c.call(command, body, &reply)
	return reply.Members, err
}

// UpdateTags sets tags and deletes delTags. The agent's other tags stay.
func (c *RPCClient) UpdateTags(tags map[string]string, delTags []string) error {
	return c.call("tags", fields{"Tags": tags, "DeleteTags": delTags}, nil)
}

// UserEvent sends an event to every member.
func (c *RPCClient) UserEvent(name string, payload []byte, coalesce bool) error {
	return c.call("event", fields{"Name": name, "Payload": payload, "Coalesce": coalesce}, nil)
}

// Respond answers a query. The id is the field "ID" of an event from this client's Stream.
func (c *RPCClient) Respond(id uint64, buf []byte) error {
	return c.call("respond", fields{"ID": id, "Payload": buf}, nil)
}

// InstallKey adds a key, in base64, to every member's keyring. It returns the members' messages
// by name, also together with an error.
func (c *RPCClient) InstallKey(key string) (map[string]string, error) {
	return c.changeKey("install-key", key)
}

// UseKey makes every member encrypt with an installed key. Its results are like InstallKey's.
func (c *RPCClient) UseKey(key string) (map[string]string, error) {
	return c.changeKey("use-key", key)
}

// RemoveKey removes a key from every member's keyring. Its results are like InstallKey's.
func (c *RPCClient) RemoveKey(key string) (map[string]string, error) {
	return c.changeKey("remove-key", key)
}

func (c *RPCClient) changeKey(command, key string) (map[string]string, error) {
	var reply struct{ Messages map[string]string }
	err := c.call(command, fields{"Key": key}, &reply)
	return reply.Messages, err
}

// ListKeys returns how many members have each key, the number of members, and their messages.
func (c *RPCClient) ListKeys() (map[string]int, int, map[string]string, error) {
	var reply struct {
		Keys     map[string]int
		NumNodes int
		Messages map[string]string
	}
	err := c.call("list-keys", nil, &reply)
	return reply.Keys, reply.NumNodes, reply.Messages, err
}

// Stats returns facts about the agent, by section and name.
func (c *RPCClient) Stats() (map[string]map[string]string, error) {
	var reply map[string]map[string]string
	err := c.call("stats", nil, &reply)
	return reply, err
}

// GetCoordinate returns a member's network coordinate, or nil and no error if the agent has none.
func (c *RPCClient) GetCoordinate(node string) (*coordinate.Coordinate, error) {
	var reply struct {
		Coord *coordinate.Coordinate
		Ok    bool
	}
	if err := c.call("get-coordinate", fields{"Node": node}, &reply); err != nil || !reply.Ok {
		return nil, err
	}
	return reply.Coord, nil
}
