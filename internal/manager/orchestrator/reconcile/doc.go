// Package reconcile compares the tasks of one service with its spec, and returns the changes that bring them closer to it.
//
//	result := reconcile.Service(reconcile.Input{Service: s, Tasks: tasks, Cluster: c, Now: now})
//
// One such call is a pass. A pass does no I/O and keeps nothing: all state is in the objects. The caller writes the result, and makes
// another pass whenever the service, its tasks or their nodes have changed, or when Result.Next has come. Once nothing is left to do, the
// result is empty. The reconciler chooses no nodes, except for global services and rebalancing: the scheduler does that. Engines run
// the tasks, and report their states.
//
// # Terms
//
//   - A slot is a place for one running task. A replicated service numbers its slots from 1. A global service has one on each node.
//   - The current task of a slot is the newest one that still counts. A slot without one is vacant. Other tasks are history.
//   - A task is outdated if its service asks for another spec now.
//   - A task is held while its desired state is READY. It gets a node and its image is pulled, but it does not start. A new task is
//     held only if something is in its way. Otherwise it may start as soon as the scheduler has found a node for it.
//   - A task is final if it has ended and gets no successor. It stays the current task, so that its slot is not filled again.
//   - In a handover, a running task (the incumbent) is not told to stop until its successor is ready to take over.
//   - A slot of a global service is frozen while its node takes no new tasks. It keeps what it has.
//   - The home of a slot is the node that has the data of its local volumes.
//   - The rollout is the rolling update or rollback that goes on. It gives each outdated slot a turn, in which its task is replaced.
//   - The trial of a slot says whether its first new task in the rollout has stayed up, or has failed.
//   - Canaries are the slots that get a new spec first. The rollout is then held until it is promoted. That is unrelated to held tasks.
//   - A task is parked if it only keeps the slot of a stopped service. pass.runStopped replaces stages 2 to 6 for such a service.
//
// # Stages
//
// A pass works on drafts, which are copies of the tasks. Service and pass.runService in reconcile.go call these stages in order:
//
//	stage                        input        result      files
//	1. Classify the slots        classifier   slotTable   classify.go, adopt.go
//	2. End handovers             handovers    fate        handover.go
//	3. Scale                     overtaking   transition  overtake.go
//	                             replicated   scaling     scale.go
//	                             global                   global.go
//	4. Begin the rollout         beginning    transition  begin.go
//	5. Decide each slot          decider      decision    decide.go
//	6. Pace the disruptions      drainer      slots       drain.go
//	                             surveyor     survey      survey.go, step.go, trial.go
//	                             judge        ruling      judge.go, canary.go
//	                             turns        turn        turns.go
//	                             rebalancer   move        rebalance.go
//	7. Collect the writes        collector    Result      collect.go, history.go, timers.go
//
// Stage 5 does what a slot can do without regard to the others, such as restarting a task that has ended. Stage 6 does what takes a
// working task away, and therefore must not happen in too many slots at once. A job has no rollout: see pass.runJob and job.go.
//
// The input of a stage is a struct with the facts that it may read. Several stages share some of them, which answer questions and change
// nothing: clock, serviceSpec, rollout, templates, homes, outages and evictions. stages.go gives each stage its share.
//
// Only the editor in edit.go creates tasks. It asks the startGate in start.go whether a held task may start.
//
// # An update of three replicas
//
// A service has the running tasks a1, a2 and a3, and a user changes its image. The update config is the default: one slot at a time,
// stop-first, and a monitor period of five seconds. Each line is one pass.
//
//	what has happened     stage  what the pass decides                                    slot 1     slot 2     slot 3
//	the spec has changed  1      All three tasks are outdated.                            a1         a2         a3
//	                      4      The status becomes UPDATING. That is written alone.
//	that was written      6      No slot is busy, so slot 1 has its turn. b1 is created,  a1         a2         a3
//	                             and is held while its engine prepares it.                b1 held
//	b1 is prepared        5      a1 is told to stop.                                      a1 stops   a2         a3
//	                                                                                      b1 held
//	a1 has ended          5      Nothing is in the way of b1 now, so it may start.        b1 starts  a2         a3
//	b1 runs               6      Slot 1 stays busy, because no new task has stayed up     b1         a2         a3
//	                             yet. Stage 7 asks for a pass in five seconds.
//	five seconds pass     6      b1 has stayed up, so slot 2 has its turn.                b1         a2         a3
//	                                                                                                 b2 held
//	b2 is prepared        5      a2 is told to stop.                                      b1         a2 stops   a3
//	a2 has ended          5      b2 may start.                                            b1         b2 starts  a3
//	b2 runs               6      Slot 3 has its turn at once: only the first new task     b1         b2         a3
//	                             has to stay up before the rollout goes on.                                     b3 held
//	b3 is prepared        5      a3 is told to stop.                                      b1         b2         a3 stops
//	a3 has ended          5      b3 may start.                                            b1         b2         b3 starts
//	b3 runs               6      b2 and b3 are still monitored.                           b1         b2         b3
//	five seconds pass     6      All slots work. The status becomes COMPLETED.            b1         b2         b3
//
// If b1 had failed within its monitor period, the judge would have paused the rollout, and a2 and a3 would have run on. If its engine had
// rejected b1, a1 would have run on, too. With start-first, b1 would have started at once, and stage 2 would have stopped a1 once b1 ran.
//
// # Where a new rule goes
//
//   - Which changes of a spec replace a task: classifier.isOutdated.
//   - When a task must leave its node at once: evictions.reason.
//   - What a task must wait for before it starts: startGate.obstacle.
//   - Whether a task that has ended is restarted: serviceSpec.mayRestart. What else becomes of one slot: decider.decide.
//   - Whether an update may stop a task that serves: guard.mayStop, and nowhere else.
//   - When an incumbent stops: handovers.fateOf. In a stop-first slot, startGate.relieveIncumbents stops it before its successor starts.
//   - Which slots are updated now, and for how long their old tasks run on: turns.next.
//   - Which node is the home of a slot: homes.of. Whether a successor may overlap on a volume: writers.
//   - Whether the spec as a whole has worked: package verdict, which pass.updateVerdict asks before stage 7.
//   - Which spec a new task gets: templates.
//   - What counts against the parallelism: the surveyor. When a rollout fails, is held or completes: the judge.
//
// A rule that compares a time with clock.passed needs a timer in timers.go or in its result, or no pass is made when that time has come. A
// rule that stores a new field must wait for the cluster format that has it. docs/reference/orchestration.md describes the rules for
// operators.
package reconcile
