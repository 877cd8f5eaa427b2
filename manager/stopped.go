package manager

import (
	"filippo.io/age"

	"holdfast/api"
	"holdfast/internal/manager/recovery"
)

// What the functions for a manager that does not run take and return.
type (
	// Created describes a new cluster.
	Created = recovery.Created
	// Kept describes the state from which a cluster goes on with one manager, in a new incarnation.
	Kept = recovery.Kept
	// KeptService is a service, with the containers that engines keep.
	KeptService = recovery.KeptService
	// KeptVolume is a cluster volume, whose attachments may have changed in the time that is lost.
	KeptVolume = recovery.KeptVolume
	// Agree decides whether a cluster shall go on from what was found. After an error, nothing has changed. A nil Agree always agrees.
	Agree = recovery.Agree
	// Refounding says how a new incarnation stands towards the earlier ones.
	Refounding = recovery.Options
	// Verified describes the sound state of a stopped manager.
	Verified = recovery.Verified
)

// Init creates a cluster in an empty state folder. Its only member is the manager that is started there later. addr
// is the HOST:PORT at which other managers will reach that one, and hostname its name for people; if either has
// changed by then, the manager reports the new one. settings change the cluster object before it is created. Init fails with
// errkind.Exists if the folder is not empty.
func Init(stateDir, addr, hostname string, settings ...func(*api.Cluster)) (Created, error) {
	return recovery.Init(stateDir, addr, hostname, settings...)
}

// Restore creates a new incarnation of a cluster from a backup, in an empty state folder. Its only member is the manager that is started
// there later, at addr. If addr is empty, the manager gets a former manager's address if this machine has one; Kept.Addr has the result.
// It fails with errkind.Exists if the folder is not empty, and with errkind.Refused while managers that the backup names have a quorum. If
// it is interrupted, it can be called again. To restore with options, call the method of Refounding.
func Restore(stateDir, addr, hostname, file string, with []age.Identity, agree Agree) (Kept, error) {
	return Refounding{}.Restore(stateDir, addr, hostname, file, with, agree)
}

// ForceNewCluster makes a stopped manager the only one of its cluster, after a majority was lost. The cluster goes on with everything that
// is in this manager's log. addr is the manager's new address, or "" if it has not changed. unlockKey is called if managers are locked. The
// old log stays in the state folder. It fails with errkind.Refused while the other managers have a quorum, unless o.Force is set.
func ForceNewCluster(stateDir, addr string, unlockKey func() ([]byte, error), o Refounding, agree Agree) (Kept, error) {
	return recovery.ForceNewCluster(stateDir, addr, unlockKey, o, agree)
}

// Reinstate lets a manager start again that has stopped in favour of another incarnation of its cluster. It returns why it had stopped.
func Reinstate(stateDir string) (reason string, err error) { return recovery.Reinstate(stateDir) }

// Verify checks the log and the snapshot of a stopped manager, and changes nothing. unlockKey is called if managers are locked.
func Verify(stateDir string, unlockKey func() ([]byte, error)) (Verified, error) {
	return recovery.Verify(stateDir, unlockKey)
}
