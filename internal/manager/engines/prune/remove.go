package prune

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/manager/state/store"
)

// removeTimeout is how long an engine may take to delete the files of an image.
const removeTimeout = 10 * time.Minute

// Read returns a linearizable view.
type Read func(context.Context) (store.ReadTx, error)

// Remove removes the confirmed images that the policy still selects. It fills in which were removed and which have stayed, even if it
// fails. An image that is gone already is in neither list.
func (s *Survey) Remove(ctx context.Context, confirmed []*holdfast.NodeImage, read Read, d *holdfast.NodeDisk) error {
	byID := map[string]*holdfast.NodeImage{}
	for _, i := range confirmed {
		byID[i.GetID()] = i
	}

	var removed []*image
	defer func() { d.Selected = s.describeRemoval(removed) }()
	for _, i := range s.images {
		if byID[i.ID] == nil {
			s.keepParentOf(i)
			continue
		}

		switch why, err := s.removeOne(ctx, i, byID[i.ID].Names, read); {
		case errkind.Is(err, errkind.NotFound):
		case err != nil:
			return err
		case why == selected:
			removed = append(removed, i)
		default:
			s.keepParentOf(i)
			d.Kept = append(d.Kept, &holdfast.KeptImage{Image: i.describe(), Reason: string(why)})
		}
	}
	return nil
}

// removeOne judges an image again, since the removals before it may have taken minutes. It then removes the image, or says why it stays.
func (s *Survey) removeOne(ctx context.Context, surveyed *image, confirmedNames []string, read Read) (verdict, error) {
	if surveyed.verdict != selected {
		return surveyed.verdict, nil
	}

	i, err := inspect(ctx, s.engine, surveyed.ID)
	if err != nil {
		return "", err
	}
	used, err := s.usedImages(ctx)
	if err != nil {
		return "", err
	}
	i.inContainerd, i.written, i.hasContainer = surveyed.inContainerd, surveyed.written, used[i.ID]
	if slices.ContainsFunc(i.names(), func(name string) bool { return !slices.Contains(confirmedNames, name) }) {
		return isRenamed, nil
	}
	if why := s.policy.judge(i, s.info.SystemTime); why != selected {
		return why, nil
	}

	// The cluster is asked last, which leaves a deployment the least time to come in between.
	tx, err := read(ctx)
	if err != nil {
		return "", err
	}
	latest, err := needsSince(tx, s.policy.revision)
	if err != nil {
		return "", err
	}
	if latest.has(i) {
		return needed, nil
	}
	return s.delete(ctx, i)
}

// delete has the engine remove an image, without force, and without its parents.
func (s *Survey) delete(ctx context.Context, i *image) (verdict, error) {
	ctx, cancel := context.WithTimeout(ctx, removeTimeout)
	defer cancel()
	remove := func(ref string) error {
		return s.engine.Ask(ctx, http.MethodDelete, "/images/"+ref, url.Values{"noprune": {"true"}}, nil)
	}

	// The ID comes first, because an engine then checks for running containers before it changes anything. It refuses the ID of an
	// image with several names, so those go one by one. A tag may take its digest along, or the whole image.
	err := remove(i.ID)
	for _, name := range i.names() {
		if !strings.Contains(conflictIn(err), "multiple repositories") {
			break
		}
		err = remove(name)
		if err == nil || errkind.Is(err, errkind.NotFound) {
			err = remove(i.ID)
		}
	}

	switch conflict := conflictIn(err); {
	case conflict != "":
		return verdict("the engine refuses: " + conflict), nil
	case errkind.Is(err, errkind.NotFound):
		return selected, nil
	}
	return selected, err
}

// conflictIn returns the reason for which an engine wants to keep an image, or "" for any other outcome. Engines have only texts for that.
func conflictIn(err error) string {
	e, ok := errors.AsType[*errkind.Error](err)
	if !ok || !strings.HasPrefix(e.Msg, "conflict: ") {
		return ""
	}
	if _, reason, ok := strings.Cut(e.Msg, ") - "); ok { // what precedes it advises force
		return reason
	}
	return e.Msg
}
