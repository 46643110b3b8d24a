package message

import "github.com/swimguard/memberlist/internal/wire"

// KeyRequest is the payload of a query about keys.
type KeyRequest struct{ Key []byte }

func (m *KeyRequest) Encode() []byte { return begin(TypeKeyRequest, 1, 48).Text("Key").Bytes(m.Key) }

func (m *KeyRequest) Decode(b []byte) error {
	r := body(b)
	for range r.Fields([]string{"Key"}) {
		m.Key = r.Bytes()
	}
	return finish(r, "key request")
}

// KeyResponse is the payload of the answer to a KeyRequest. Its keys are in base64.
type KeyResponse struct {
	Result     bool
	Message    string
	Keys       []string
	PrimaryKey string
}

var keyResponseFields = []string{"Result", "Message", "Keys", "PrimaryKey"}

func (m *KeyResponse) Encode() []byte {
	return wire.WriteList(begin(TypeKeyResponse, 4, 256).Text("Keys"), m.Keys, wire.Writer.Text).
		Text("Message").Text(m.Message).
		Text("PrimaryKey").Text(m.PrimaryKey).
		Text("Result").Bool(m.Result)
}

func (m *KeyResponse) Decode(b []byte) error {
	r := body(b)
	for field := range r.Fields(keyResponseFields) {
		switch field {
		case "Result":
			m.Result = r.Bool()
		case "Message":
			m.Message = r.Text()
		case "Keys":
			m.Keys = wire.ReadList(r, (*wire.Reader).Text)
		case "PrimaryKey":
			m.PrimaryKey = r.Text()
		}
	}
	return finish(r, "key response")
}
