package reconcile

import (
	"holdfast/manager/state/store"
)

// format is the cluster format. It says which fields all managers know, and so which may be written.
type format uint32

// storesSlotState reports whether Task.SlotState is stored. In format 1 it is not, and the next leader may know nothing of it.
func (f format) storesSlotState() bool { return uint32(f) >= store.FormatSlots }

// storesFormat3 reports whether the fields of format 3 may be written. The rules that need them are off until then.
func (f format) storesFormat3() bool { return uint32(f) >= store.FormatCanaries }

// storesFailedCanary reports whether Service.FailedCanary may be written.
func (f format) storesFailedCanary() bool { return uint32(f) >= store.FormatPromotions }

// storesPromotions reports whether a service's records say which versions were never promoted.
func (f format) storesPromotions() bool { return uint32(f) >= store.FormatPromotions }

// storesEarlyExits reports whether SlotState.MustStayUp may be written.
func (f format) storesEarlyExits() bool { return uint32(f) >= store.FormatEarlyExits }

// storesReplaces reports whether SlotState.Replaces may be written.
func (f format) storesReplaces() bool { return uint32(f) >= store.FormatPreparation }

// storesLeftData reports whether Service.LeftData and SlotState.FormerHome may be written.
func (f format) storesLeftData() bool { return uint32(f) >= store.FormatLeftData }

// storesNamesakes reports whether LeftData.OnNamesake may be written.
func (f format) storesNamesakes() bool { return uint32(f) >= store.FormatNamesakes }

// storesPassedOver reports whether SlotHome.PassedOver may be written. It came with the same format.
func (f format) storesPassedOver() bool { return f.storesNamesakes() }

// storesInterruptions reports whether SlotState.Interrupted may be written.
func (f format) storesInterruptions() bool { return uint32(f) >= store.FormatInterruptions }

// storesServedBefore reports whether SlotState.ServedBefore may be written.
func (f format) storesServedBefore() bool { return uint32(f) >= store.FormatServedBefore }
