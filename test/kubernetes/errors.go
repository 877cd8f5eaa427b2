package kubernetes

import (
	"errors"
	"fmt"
	"net/http"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apiserver/pkg/storage"

	"holdfast/errkind"
)

const (
	// maxCorrupt is the number of corrupt objects at which Kubernetes expects a list to give up.
	maxCorrupt = 100
	// latestRevision, in a continue token, continues a list at the current revision.
	latestRevision = -1
)

// CorruptError is the error with which a transformer or a codec says that stored data is damaged, so that another attempt cannot help.
type CorruptError string

func (e CorruptError) Error() string { return string(e) }

func isCorrupt(err error) bool {
	_, ok := errors.AsType[CorruptError](err)
	return ok
}

// corruptObjects are the objects that a list could not read.
type corruptObjects []metav1.StatusCause

// add records an object. It fails if the list should give up.
func (c *corruptObjects) add(key string, err error) error {
	*c = append(*c, metav1.StatusCause{Type: metav1.CauseTypeUnexpectedServerResponse, Field: key, Message: err.Error()})
	if len(*c) == maxCorrupt {
		return errors.New("too many errors, the list is truncated")
	}
	return nil
}

// report returns the error of the list. stop is the error that has ended it early, or nil.
func (c corruptObjects) report(kind string, stop error) error {
	causes := c
	if stop != nil {
		last := metav1.StatusCause{Type: metav1.CauseTypeUnexpectedServerResponse, Message: stop.Error()}
		if len(c) == maxCorrupt {
			last.Type = metav1.CauseTypeTooMany
		}
		causes = append(causes, last)
	}
	err := readError(fmt.Sprintf("%d %s are corrupt, such as: %s", len(c), kind, c[0].Message))
	err.ErrStatus.Details = &metav1.StatusDetails{Kind: kind, Causes: causes}
	return err
}

func readError(message string) *apierrors.StatusError {
	return &apierrors.StatusError{ErrStatus: metav1.Status{
		Status: metav1.StatusFailure, Code: http.StatusInternalServerError, Reason: metav1.StatusReasonStoreReadError, Message: message,
	}}
}

// listError translates the error of a list of prefix. startKey is set if the list continues another one. Kubernetes' tests compare the
// beginnings of the messages.
func listError(err error, prefix, startKey string) error {
	e, ok := errors.AsType[*errkind.Error](err)
	switch {
	case !ok || e.Kind != errkind.OutOfRange:
		return err
	case e.Seen > e.Now: // otherwise, Now is the floor
		return storage.NewTooLargeResourceVersionError(e.Seen, e.Now, 0)
	case startKey == "":
		return apierrors.NewResourceExpired("The resourceVersion for the provided list is too old.")
	}
	expired := apierrors.NewResourceExpired("The provided continue parameter is too old to display a consistent list result. " +
		"Start again, or get the rest at the current revision with the token of this error.")
	if expired.ErrStatus.Continue, err = storage.EncodeContinue(startKey, prefix, latestRevision); err != nil {
		return err
	}
	return expired
}

// watchStatus translates the error that has ended a watch.
func watchStatus(err error) *metav1.Status {
	if e, ok := errors.AsType[*errkind.Error](err); ok && e.Kind == errkind.OutOfRange && e.Seen < e.Now {
		return &apierrors.NewResourceExpired(e.Error()).ErrStatus
	}
	if e, ok := errors.AsType[*apierrors.StatusError](err); ok {
		return &e.ErrStatus
	}
	return &apierrors.NewInternalError(err).ErrStatus
}
