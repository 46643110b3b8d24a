module github.com/swimguard/memberlist/interop/serfsuites

go 1.26
