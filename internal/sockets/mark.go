package sockets

// A mark is a maximum segment size below that of any usual path. Firewalls and NATs pass it on in the first
// packet of a connection. A proxy opens a connection of its own, with the usual size.
const (
	// Mark passes the firewalls that drop small sizes: up to 500 against "SACK Panic", or all below defaultSegment.
	Mark = 600

	// An older release sees a mark only if the system reports FormerMark or less. With TCP timestamps, it does so
	// for FormerMarkWithTimestamps too, which passes the rule against "SACK Panic".
	FormerMark               = 500
	FormerMarkWithTimestamps = FormerMark + timestampsLen

	defaultSegment = 536 // RFC 9293, section 3.7.1
	timestampsLen  = 12  // Linux takes this option off the size that it reports
)

// isMark judges the segment size that the system reports. The default tells nothing: gVisor reports it for every
// connection, and SYN cookies round a mark down to it.
func isMark(size int) (marked, known bool) {
	known = size > 0 && size != defaultSegment && size != defaultSegment-timestampsLen
	return known && size <= Mark, known
}
