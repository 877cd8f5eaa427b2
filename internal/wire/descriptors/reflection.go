package descriptors

import (
	"google.golang.org/grpc/reflection"
	reflectionv1 "google.golang.org/grpc/reflection/grpc_reflection_v1"
	reflectionv1alpha "google.golang.org/grpc/reflection/grpc_reflection_v1alpha"
)

// RegisterReflection registers gRPC's reflection service on a server, in versions v1 and
// v1alpha, so that tools such as grpcurl can list and call its services. Services that are
// registered later are listed too.
func (f *Files) RegisterReflection(s reflection.GRPCServer) {
	opts := reflection.ServerOptions{
		Services:           s,
		DescriptorResolver: f,
		ExtensionResolver:  f,
	}
	reflectionv1.RegisterServerReflectionServer(s, reflection.NewServerV1(opts))
	reflectionv1alpha.RegisterServerReflectionServer(s, reflection.NewServer(opts))
}
