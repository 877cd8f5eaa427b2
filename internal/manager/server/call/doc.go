// Package call handles what is common to all calls to a manager. An Interceptor checks who may call a method,
// forwards the call to the leader if needed, and encodes errors:
//
//	i := &call.Interceptor{Methods: methods, Cluster: clusterID, ...}
//	grpc.NewServer(grpc.UnaryInterceptor(i.Unary), grpc.StreamInterceptor(i.Stream))
//
// A Reader gives the services a view of the store that is as fresh as the caller asked for.
package call
