package kubernetes

import (
	"context"
	"path"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"

	storagetesting "k8s.io/apiserver/pkg/storage/testing"

	"holdfast/test/testcluster"
)

// upstreamTest is one run of a test of Kubernetes. It holds the function itself, so that its name cannot differ from what is run.
type upstreamTest struct {
	run     any
	variant string // tells several runs of a function apart
	flags   []bool // the function's parameters of type bool, in their order

	reportCorrupt    bool // see Config
	withSizes        bool // Stats includes sizes
	breakTransformer bool // the test makes the transformer fail, instead of the codec
}

// leftOut returns the tests that are not run, by name, with the reasons. The only valid reason is that a test depends on how etcd numbers
// its revisions.
func leftOut() map[string]string { return map[string]string{} }

func suite() []upstreamTest { return slices.Concat(storeTests(), watchTests()) }

func storeTests() []upstreamTest {
	return []upstreamTest{
		{run: storagetesting.RunTestCreate},
		{run: storagetesting.RunTestCreateWithTTL},
		{run: storagetesting.RunTestCreateWithKeyExist},
		{run: storagetesting.RunTestGet},
		{run: storagetesting.RunTestUnconditionalDelete},
		{run: storagetesting.RunTestConditionalDelete},
		{run: storagetesting.RunTestDeleteWithSuggestion},
		{run: storagetesting.RunTestDeleteWithSuggestionAndConflict},
		{run: storagetesting.RunTestDeleteWithConflict},
		{run: storagetesting.RunTestDeleteWithSuggestionOfDeletedObject},
		{run: storagetesting.RunTestValidateDeletionWithSuggestion},
		{run: storagetesting.RunTestValidateDeletionWithOnlySuggestionValid},
		{run: storagetesting.RunTestPreconditionalDeleteWithSuggestion},
		{run: storagetesting.RunTestPreconditionalDeleteWithOnlySuggestionPass},
		{run: storagetesting.RunTestList, flags: []bool{false}}, // there is no watch cache
		{run: storagetesting.RunTestDeleteWithConflictAndMissingExpectedTransformOrDecodeError},
		{run: storagetesting.RunTestDeleteExpectedTransformOrDecodeError, variant: "codec"},
		{run: storagetesting.RunTestDeleteExpectedTransformOrDecodeError, variant: "transformer", breakTransformer: true},
		{run: storagetesting.RunTestDeleteWithSuggestionAndMissingExpectedTransformOrDecodeError},
		{run: storagetesting.RunTestConsistentList, flags: []bool{false, true, false}}, // consistent reads, without a cache
		{run: storagetesting.RunTestGetListNonRecursive},
		{run: storagetesting.RunTestGetListRecursivePrefix},
		{run: storagetesting.RunTestGetListWithErrorAggregation, reportCorrupt: true},
		{run: storagetesting.RunTestGetListWithoutErrorAggregation},
		{run: storagetesting.RunTestListContinuation},
		{run: storagetesting.RunTestListPaginationRareObject},
		{run: storagetesting.RunTestListContinuationWithFilter},
		{run: storagetesting.RunTestListInconsistentContinuation},
		{run: storagetesting.RunTestListResourceVersionMatch},
		{run: storagetesting.RunTestGuaranteedUpdate},
		{run: storagetesting.RunTestGuaranteedUpdateWithTTL},
		{run: storagetesting.RunTestGuaranteedUpdateChecksStoredData},
		{run: storagetesting.RunTestGuaranteedUpdateWithConflict},
		{run: storagetesting.RunTestGuaranteedUpdateWithSuggestionAndConflict},
		{run: storagetesting.RunTestTransformationFailure},
		{run: storagetesting.RunTestStats, variant: "count", flags: []bool{false}},
		{run: storagetesting.RunTestStats, variant: "sizes", flags: []bool{true}, withSizes: true},
		{run: storagetesting.RunTestListPaging},
		{run: storagetesting.RunTestNamespaceScopedList},
		{run: storagetesting.RunTestCompactRevision},
		{run: storagetesting.RunTestKeySchema},
	}
}

func watchTests() []upstreamTest {
	return []upstreamTest{
		{run: storagetesting.RunTestWatch},
		{run: storagetesting.RunTestWatchFromZero},
		{run: storagetesting.RunTestDeleteTriggerWatch},
		{run: storagetesting.RunTestWatchFromNonZero},
		{run: storagetesting.RunTestDelayedWatchDelivery},
		{run: storagetesting.RunTestWatchError},
		{run: storagetesting.RunTestWatchWithUnsafeDelete},
		{run: storagetesting.RunTestWatchContextCancel},
		{run: storagetesting.RunTestWatcherTimeout},
		{run: storagetesting.RunTestWatchDeleteEventObjectHaveLatestRV},
		{run: storagetesting.RunTestWatchInitializationSignal},
		{run: storagetesting.RunOptionalTestProgressNotify},
		{run: storagetesting.RunTestClusterScopedWatch},
		{run: storagetesting.RunTestNamespaceScopedWatch},
		{run: storagetesting.RunTestWatchDispatchBookmarkEvents, flags: []bool{true}}, // bookmarks are expected
		{run: storagetesting.RunTestOptionalWatchBookmarksWithCorrectResourceVersion},
		{run: storagetesting.RunSendInitialEventsBackwardCompatibility},
		{run: storagetesting.RunWatchSemantics},
		{run: storagetesting.RunWatchSemanticInitialEventsExtended},
		{run: storagetesting.RunWatchListMatchSingle},
		{run: storagetesting.RunWatchErrorIsBlockingFurtherEvents},
	}
}

// TestStorage runs the tests one after the other, because some set feature gates of the process, and some wait only 150 ms for an event.
func TestStorage(t *testing.T) {
	for _, test := range suite() {
		t.Run(path.Join(test.name(), test.variant), func(t *testing.T) {
			t.Cleanup(func() {
				if t.Skipped() {
					t.Error("the test has skipped itself")
				}
			})
			ctx := testcluster.Context(t, testLimit)
			f := newFixture(ctx, t, test.reportCorrupt)
			if test.withSizes {
				if err := f.EnableResourceSizeEstimation(nil); err != nil {
					t.Fatal(err)
				}
			}
			reflect.ValueOf(test.run).Call(test.arguments(ctx, t, f))
		})
	}
}

// name returns the name of the function, without its package.
func (u upstreamTest) name() string {
	full := runtime.FuncForPC(reflect.ValueOf(u.run).Pointer()).Name()
	return full[strings.LastIndex(full, ".")+1:]
}

// arguments returns the arguments of the function. The functions have many signatures, but the type of a parameter says what it is for.
func (u upstreamTest) arguments(ctx context.Context, t *testing.T, f *fixture) (arguments []reflect.Value) {
	t.Helper()
	setFailing := f.codec.broken.Store
	if u.breakTransformer {
		setFailing = f.transformer.broken.Store
	}
	offered := []any{
		ctx, t, f, f.codec, f.transformer, setFailing, CorruptError("bits flipped"),
		storagetesting.KeyValidation(f.checkStored), storagetesting.CallsValidation(f.checkReads),
		storagetesting.Compaction(f.compact), storagetesting.IncreaseRVFunc(f.advance),
		(*storagetesting.KubernetesRecorder)(nil), // records calls to etcd, and is used only with a watch cache
	}
	for _, flag := range u.flags {
		offered = append(offered, flag)
	}
	for parameter := range reflect.TypeOf(u.run).Ins() {
		i := slices.IndexFunc(offered, func(v any) bool { return reflect.TypeOf(v).AssignableTo(parameter) })
		if i < 0 {
			t.Fatalf("there is no argument of type %v", parameter)
		}
		arguments = append(arguments, reflect.ValueOf(offered[i]))
		offered = slices.Delete(offered, i, i+1)
	}
	return arguments
}
