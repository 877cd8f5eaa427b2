// Package model is the group that says what the stored objects mean, so that managers and their clients agree: the kinds and their fields,
// the defaults of specs, the states of services and tasks, and the codes of errors. It stores and sends nothing. Whether a write is valid
// is left to internal/manager/rules.
package model
