// Package engines lets stock Docker Engines work for a cluster of real managers. Its tests start the engines themselves, each in a
// network of its own, with iptables. They need root. HOLDFAST_DOCKERD names another engine than dockerd, such as dockerd-20.10.
// HOLDFAST_ENGINE_DIR names a directory from which dockerd and its helpers are taken.
package engines
