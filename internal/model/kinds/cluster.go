package kinds

import "holdfast/api"

// ClusterName is the name of the cluster object.
const ClusterName = "default"

func cluster() Description[*api.Cluster] {
	return Description[*api.Cluster]{
		UniqueNames: true,
		Single:      true,
		Redact:      redactCluster,
		Columns:     []Column[*api.Cluster]{created[*api.Cluster]()},
	}
}

// redactCluster removes the private keys from a cluster. The join tokens stay, because everyone
// who may read the cluster may add nodes to it. The signing certificate is removed with its
// key: otherwise a client that writes back what it read would set a certificate without a key.
func redactCluster(o *api.Cluster) *api.Cluster {
	c := *o
	c.Spec.CAConfig.SigningCAKey = nil
	c.Spec.CAConfig.SigningCACert = nil
	c.RootCA.CAKey = nil
	if r := c.RootCA.RootRotation; r != nil {
		rotation := *r
		rotation.CAKey = nil
		c.RootCA.RootRotation = &rotation
	}
	c.NetworkBootstrapKeys = nil
	c.UnlockKeys = nil
	if c.UnshownUnlockKey != nil {
		c.UnshownUnlockKey = &api.UnshownUnlockKey{}
	}
	return &c
}
