// Package viewvs runs real processes of the module view on loopback, beside a real etcd. It has nothing
// but tests, and they need Linux.
//
//	go test .                                a stopped leader knows at once that it leads no more
//	go test -v . -run BesideEtcd -runs 15    the table: under four minutes, for a quiet machine
//
// The table needs etcd, etcdctl, ip, and root or "unshare -r": each cluster has a network namespace
// with a loopback interface of its own, whose counters give the traffic.
//
// Both sides have eight candidates, a lease of 3 s, files on disk, no encryption, and otherwise their
// defaults. etcd also has three servers. Silence is SIGSTOP. Each fault comes at a random phase of the renewals.
//
// Three choices favour etcd. No candidate uses the server that fails, so none has to connect again.
// The memory of its candidates is not counted. Its idle traffic is measured with "etcdctl lock", which
// renews and watches as an election does, but over gRPC: "etcdctl elect" cannot set the lease, and the JSON
// gateway, which the timed candidates use, would add traffic.
package viewvs
