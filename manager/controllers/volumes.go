package controllers

import "holdfast/manager/controllers/internal/volumes"

// Volumes creates, attaches, detaches and deletes cluster volumes. It implements leader.Task, for one term.
type Volumes = volumes.Controller
