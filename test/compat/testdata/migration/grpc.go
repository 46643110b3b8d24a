package main

import "google.golang.org/grpc"

// Later versions of gRPC lack this function.
var _ = grpc.WithBalancerName
