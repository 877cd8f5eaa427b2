package rules

import (
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/ca"
	"holdfast/manager/internal/auth/certificates"
	"holdfast/manager/internal/auth/clusterkeys"
	"holdfast/manager/internal/rules/jobrun"
	"holdfast/manager/internal/rules/versionrecord"
	"holdfast/manager/state/store"
)

// Earlier releases have exported these names. Their code is in packages under manager/internal, which Holdfast itself calls.

// BlockManager blocks the certificate of a manager that was removed.
func BlockManager(tx *store.Tx, n *api.Node) error {
	return certificates.BlockManager(tx, n)
}

// CheckOwner fails with errkind.NotAllowed if the owner of a valid certificate was removed from the cluster.
func CheckOwner(tx store.ReadTx, who ca.Identity) error {
	return certificates.CheckOwner(tx, who)
}

// CheckProof fails with errkind.NotAllowed if the certificate of a connection has expired, was revoked, or is of a root that was replaced.
func CheckProof(c *api.Cluster, who ca.Identity, p ca.Proof, now time.Time) error {
	return certificates.CheckProof(c, who, p, now)
}

// FinishRotation replaces the root by the next one, and the join tokens.
func FinishRotation(tx *store.Tx, c *api.Cluster) error {
	return certificates.FinishRotation(tx, c)
}

// Issued returns what a node object keeps of its certificate.
func Issued(owner ca.Identity, request, chain []byte) api.Certificate {
	return certificates.Issued(owner, request, chain)
}

// Lineage returns the last roots, each signed by the one before it, the newest first.
func Lineage(c *api.Cluster) []byte {
	return certificates.Lineage(c)
}

// LongestCertExpiry returns how long the certificate of a manager may still be valid.
func LongestCertExpiry(c *api.Cluster) time.Duration {
	return certificates.LongestCertExpiry(c)
}

// MaxClientCertificate is the longest time for which a person's certificate can be valid.
const MaxClientCertificate = certificates.MaxClientCertificate

// NewAuthority returns the root of a new cluster, with its join tokens.
func NewAuthority(now time.Time) (api.RootCA, error) {
	return certificates.NewAuthority(now)
}

// OnFormerCertificate returns the managers that have got a certificate of the next root, and report that they still use another.
func OnFormerCertificate(c *api.Cluster, nodes []*api.Node, issuerOf func(nodeID string) string) []*api.Node {
	return certificates.OnFormerCertificate(c, nodes, issuerOf)
}

// Outdated returns the nodes that a rotation waits for, since they have no certificate of the next root.
func Outdated(c *api.Cluster, nodes []*api.Node) []*api.Node {
	return certificates.Outdated(c, nodes)
}

// RecordClientCertificate lists a person's new certificate in the cluster object, so that it can be revoked.
func RecordClientCertificate(tx *store.Tx, c *api.Cluster, chain []byte, issuedBy, issuerSerial string) error {
	return certificates.RecordClientCertificate(tx, c, chain, issuedBy, issuerSerial)
}

// RevokeClientCertificates revokes the certificate with a serial, or all with a name, and those that were issued with them.
func RevokeClientCertificates(tx *store.Tx, c *api.Cluster, which string, unlisted bool) ([]*api.ClientCertificate, error) {
	return certificates.RevokeClientCertificates(tx, c, which, unlisted)
}

// SignNode signs the certificate of a node, with the chain to the cluster's root.
func SignNode(c *api.Cluster, request []byte, owner ca.Identity, now time.Time) ([]byte, error) {
	return certificates.SignNode(c, request, owner, now)
}

// SignPerson signs the certificate of a person, who may do everything or only read.
func SignPerson(c *api.Cluster, request []byte, name string, readOnly bool, valid ca.Period) ([]byte, error) {
	return certificates.SignPerson(c, request, name, readOnly, valid)
}

// SignedNow reports whether a certificate is signed by the root that signs certificates now.
func SignedNow(c *api.Cluster, certificate ca.Certificate) bool {
	return certificates.SignedNow(c, certificate)
}

// ConfirmUnlockKey records that a person has got the key with a SHA-256, unless that was replaced since.
func ConfirmUnlockKey(tx *store.Tx, c *api.Cluster, digest []byte) error {
	return clusterkeys.ConfirmUnlockKey(tx, c, digest)
}

// EngineKeySteps returns the sets of keys that an engine from an earlier incarnation must be sent before the cluster's own.
func EngineKeySteps(c *api.Cluster) (steps [][]*api.EncryptionKey) {
	return clusterkeys.EngineKeySteps(c)
}

// EngineKeysDue returns the time until the engines' keys must be renewed: 0 if they are due.
func EngineKeysDue(c *api.Cluster, now time.Time) time.Duration {
	return clusterkeys.EngineKeysDue(c, now)
}

// GossipKeys returns the keys of the engines' gossip.
func GossipKeys(c *api.Cluster) [][]byte {
	return clusterkeys.GossipKeys(c)
}

// KeyInForce returns the one unlock key that a person is known to have, or nil if managers are not locked.
func KeyInForce(c *api.Cluster) []byte {
	return clusterkeys.KeyInForce(c)
}

// Locks returns the keys with which managers encrypt their data keys; each of the two opens them.
func Locks(c *api.Cluster) (key, former []byte) {
	return clusterkeys.Locks(c)
}

// RenewEngineKeys replaces the oldest of the engines' keys of each kind by a new one.
func RenewEngineKeys(c *api.Cluster, now time.Time) error {
	return clusterkeys.RenewEngineKeys(c, now)
}

// UnlockKeys returns the key with which managers encrypt their data keys now, or nil if they do not, and the older keys.
func UnlockKeys(c *api.Cluster) (current []byte, older [][]byte) {
	return clusterkeys.UnlockKeys(c)
}

// AddRun records a run.
func AddRun(s *api.Service, run *api.JobRun) {
	jobrun.Add(s, run)
}

// BeginRun lets a job run now.
func BeginRun(s *api.Service, due *types.Timestamp, now time.Time) {
	jobrun.Begin(s, due, now)
}

// EndRun ends the run of a job, if one goes on.
func EndRun(s *api.Service, outcome api.JobRun_Outcome, why string, now time.Time) {
	jobrun.End(s, outcome, why, now)
}

// NextRun returns when a job is due first after another time, or nil if its schedule does not say so.
func NextRun(spec *api.ServiceSpec, after time.Time) *types.Timestamp {
	return jobrun.Next(spec, after)
}

// OutcomeOf returns how the current version of a service's spec is doing, and the reason if it has failed.
func OutcomeOf(tx store.ReadTx, s *api.Service, now time.Time) (_ api.VersionRecord_Outcome, reason string, _ error) {
	outcome, reason := versionrecord.OutcomeOf(tx, s, now)
	return outcome, reason, nil
}

// RecordFailure notes in s, which may be a shallow copy, that the version which a revision made has failed.
func RecordFailure(tx *store.Tx, s *api.Service, revision uint64, reason string) {
	versionrecord.RecordFailure(tx, s, revision, reason)
}
