package week

import (
	"fmt"
	"slices"
	"time"

	"holdfast/api"
)

// gate is an image of web that was deployed together with a new migration.
type gate struct {
	image string
	since time.Time
}

// migrate gives the file a new migration, and a new image of web that needs it.
func (s *story) migrate(behavior string) {
	s.stack.job, s.stack.services["web"].image = s.build(jobKey, behavior), s.build("web", good)
	s.gates = append(s.gates, gate{s.stack.services["web"].image, time.Now()})
}

// meddle does something that an operator may try after a failed migration. The product may refuse it. Nothing here is a deployment or
// service resume, with which the operator would decide that web needs no migration.
func (s *story) meddle(oldImage string) {
	way := pick(s, throughCtl, throughDocker)
	oldJob := edit{flags: "--image " + oldImage, docker: inContainer("Image: '" + oldImage + "'")}
	scaleJob := edit{flags: "--replicas #", docker: "Mode: {ReplicatedJob: {MaxConcurrent: #, TotalCompletions: #}}"}
	switch s.random.IntN(10) {
	case 0, 1:
		s.editByHand(way, jobKey, oldJob, 0)
	case 2, 3:
		s.editByHand(way, jobKey, scaleJob, pick(s, 0, 0, 1))
	case 4:
		s.say("docker service rollback %s", jobName)
		s.heard(s.updateWithDocker(jobName, "&rollback=previous", func(map[string]any) {}))
	case 5:
		s.editByHand(way, "web", scaleEdit(), pick(s, 0, 1, 2))
	case 6:
		s.editByHand(way, pick(s, "web", jobKey), variableEdit("A"), pick(s, 1, 2))
	default:
		s.tell(fmt.Sprintf(pick(s, "service rollback -d %s", "service rollback -d --to 1 %s", "service scale -d %s=0", "service rm %s",
			"service restore -d %s", "service update -d --force %s"), jobName), "")
	}
}

// checkGates checks that no image has started before a run of the job has completed that began after the image was deployed.
func (s *story) checkGates() {
	s.Locked(func() {
		for _, g := range s.gates {
			i := slices.IndexFunc(s.containers, func(c *container) bool { return c.Image == g.image })
			opened := func(c *container) bool {
				isInTime := !c.Started.Before(g.since) && !c.Ended.After(s.containers[i].Started)
				return c.Service == jobName && c.State == api.TaskState_COMPLETE && isInTime
			}
			if i >= 0 && !slices.ContainsFunc(s.containers, opened) {
				at := s.containers[i].Started.Sub(s.began).Seconds()
				s.violate(6, "web starts without a completed run of its job", fmt.Sprintf("%s has started at %.1fs", g.image, at))
			}
		}
	})
}
