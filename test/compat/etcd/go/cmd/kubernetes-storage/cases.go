package main

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"
	"k8s.io/apiserver/pkg/features"
	"k8s.io/apiserver/pkg/storage"
	"k8s.io/apiserver/pkg/storage/etcd3"
	suite "k8s.io/apiserver/pkg/storage/testing"
	"k8s.io/apiserver/pkg/util/feature"
	"k8s.io/component-base/featuregate"
	gatetesting "k8s.io/component-base/featuregate/testing"
)

type testCase func(t *testing.T, endpoints []string)

// The cases are named after the suite's functions. A name with a slash is one of several ways to call a function.
// Feature gates keep their defaults unless a test needs otherwise, so lists try RangeStream first and fall back to Range.
var cases = map[string]testCase{
	"RunSendInitialEventsBackwardCompatibility":  plain(suite.RunSendInitialEventsBackwardCompatibility),
	"RunTestClusterScopedWatch":                  plain(suite.RunTestClusterScopedWatch),
	"RunTestConditionalDelete":                   plain(suite.RunTestConditionalDelete),
	"RunTestCreateWithKeyExist":                  plain(suite.RunTestCreateWithKeyExist),
	"RunTestCreateWithTTL":                       plain(suite.RunTestCreateWithTTL),
	"RunTestDelayedWatchDelivery":                plain(suite.RunTestDelayedWatchDelivery),
	"RunTestDeleteTriggerWatch":                  plain(suite.RunTestDeleteTriggerWatch),
	"RunTestDeleteWithConflict":                  plain(suite.RunTestDeleteWithConflict),
	"RunTestDeleteWithSuggestion":                plain(suite.RunTestDeleteWithSuggestion),
	"RunTestDeleteWithSuggestionAndConflict":     plain(suite.RunTestDeleteWithSuggestionAndConflict),
	"RunTestDeleteWithSuggestionOfDeletedObject": plain(suite.RunTestDeleteWithSuggestionOfDeletedObject),
	"RunTestGet":                                              plain(suite.RunTestGet),
	"RunTestGetListRecursivePrefix":                           plain(suite.RunTestGetListRecursivePrefix),
	"RunTestGuaranteedUpdateWithConflict":                     plain(suite.RunTestGuaranteedUpdateWithConflict),
	"RunTestGuaranteedUpdateWithSuggestionAndConflict":        plain(suite.RunTestGuaranteedUpdateWithSuggestionAndConflict),
	"RunTestGuaranteedUpdateWithTTL":                          plain(suite.RunTestGuaranteedUpdateWithTTL),
	"RunTestKeySchema":                                        plain(suite.RunTestKeySchema),
	"RunTestListPaging":                                       plain(suite.RunTestListPaging),
	"RunTestNamespaceScopedList":                              plain(suite.RunTestNamespaceScopedList),
	"RunTestNamespaceScopedWatch":                             plain(suite.RunTestNamespaceScopedWatch),
	"RunTestOptionalWatchBookmarksWithCorrectResourceVersion": plain(suite.RunTestOptionalWatchBookmarksWithCorrectResourceVersion),
	"RunTestPreconditionalDeleteWithOnlySuggestionPass":       plain(suite.RunTestPreconditionalDeleteWithOnlySuggestionPass),
	"RunTestPreconditionalDeleteWithSuggestion":               plain(suite.RunTestPreconditionalDeleteWithSuggestion),
	"RunTestUnconditionalDelete":                              plain(suite.RunTestUnconditionalDelete),
	"RunTestValidateDeletionWithOnlySuggestionValid":          plain(suite.RunTestValidateDeletionWithOnlySuggestionValid),
	"RunTestValidateDeletionWithSuggestion":                   plain(suite.RunTestValidateDeletionWithSuggestion),
	"RunTestWatch":                                            plain(suite.RunTestWatch),
	"RunTestWatchContextCancel":                               plain(suite.RunTestWatchContextCancel),
	"RunTestWatchDeleteEventObjectHaveLatestRV":               plain(suite.RunTestWatchDeleteEventObjectHaveLatestRV),
	"RunTestWatchFromNonZero":                                 plain(suite.RunTestWatchFromNonZero),
	"RunTestWatchInitializationSignal":                        plain(suite.RunTestWatchInitializationSignal),
	"RunTestWatcherTimeout":                                   plain(suite.RunTestWatcherTimeout),
	"RunWatchListMatchSingle":                                 plain(suite.RunWatchListMatchSingle),
	"RunWatchSemanticInitialEventsExtended":                   plain(suite.RunWatchSemanticInitialEventsExtended),
	"RunWatchSemantics":                                       plain(suite.RunWatchSemantics),

	"RunTestGuaranteedUpdateChecksStoredData": transforming(suite.RunTestGuaranteedUpdateChecksStoredData),
	"RunTestListResourceVersionMatch":         transforming(suite.RunTestListResourceVersionMatch),
	"RunTestTransformationFailure":            transforming(suite.RunTestTransformationFailure),
	"RunTestWatchError":                       transforming(suite.RunTestWatchError),
	"RunWatchErrorIsBlockingFurtherEvents":    transforming(suite.RunWatchErrorIsBlockingFurtherEvents),

	"RunTestListContinuation":           counting(suite.RunTestListContinuation),
	"RunTestListContinuationWithFilter": counting(suite.RunTestListContinuationWithFilter),
	"RunTestListPaginationRareObject":   counting(suite.RunTestListPaginationRareObject),

	"RunTestCreate": with(func(ctx context.Context, t *testing.T, f *fixture) {
		suite.RunTestCreate(ctx, t, f, f.checkStored)
	}),
	"RunTestGuaranteedUpdate": with(func(ctx context.Context, t *testing.T, f *fixture) {
		suite.RunTestGuaranteedUpdate(ctx, t, f, f.checkStored)
	}),
	"RunTestList": with(func(ctx context.Context, t *testing.T, f *fixture) {
		suite.RunTestList(ctx, t, f, f.compact, false, f.lists)
	}),
	"RunTestConsistentList": with(func(ctx context.Context, t *testing.T, f *fixture) {
		suite.RunTestConsistentList(ctx, t, f, f.increaseRevision, false, true, false)
	}),
	"RunTestGetListNonRecursive": with(func(ctx context.Context, t *testing.T, f *fixture) {
		suite.RunTestGetListNonRecursive(ctx, t, f.increaseRevision, f)
	}),
	"RunTestListInconsistentContinuation": with(func(ctx context.Context, t *testing.T, f *fixture) {
		suite.RunTestListInconsistentContinuation(ctx, t, f, f.compact)
	}),
	"RunTestCompactRevision": with(func(ctx context.Context, t *testing.T, f *fixture) {
		suite.RunTestCompactRevision(ctx, t, f, f.increaseRevision, f.compact)
	}),
	"RunTestStats/count": with(func(ctx context.Context, t *testing.T, f *fixture) {
		suite.RunTestStats(ctx, t, f, f.codec, f.transformer, false)
	}),
	"RunTestStats/size": with(func(ctx context.Context, t *testing.T, f *fixture) {
		require.NoError(t, f.EnableResourceSizeEstimation(f.keys))
		suite.RunTestStats(ctx, t, f, f.codec, f.transformer, true)
	}),
	"RunTestWatchFromZero": with(func(ctx context.Context, t *testing.T, f *fixture) {
		suite.RunTestWatchFromZero(ctx, t, f, f.compact)
	}),
	"RunOptionalTestProgressNotify": with(func(ctx context.Context, t *testing.T, f *fixture) {
		suite.RunOptionalTestProgressNotify(ctx, t, f, f.increaseRevision)
	}),
	"RunTestWatchDispatchBookmarkEvents": with(func(ctx context.Context, t *testing.T, f *fixture) {
		suite.RunTestWatchDispatchBookmarkEvents(ctx, t, f, false)
	}),
	"RunTestDeleteWithConflictAndMissingExpectedTransformOrDecodeError": with(func(ctx context.Context, t *testing.T, f *fixture) {
		suite.RunTestDeleteWithConflictAndMissingExpectedTransformOrDecodeError(ctx, t, f, f.codec.failing.Store)
	}),
	"RunTestDeleteExpectedTransformOrDecodeError/decode": with(func(ctx context.Context, t *testing.T, f *fixture) {
		suite.RunTestDeleteExpectedTransformOrDecodeError(ctx, t, f, f.codec.failing.Store)
	}),
	"RunTestDeleteExpectedTransformOrDecodeError/transform": with(func(ctx context.Context, t *testing.T, f *fixture) {
		suite.RunTestDeleteExpectedTransformOrDecodeError(ctx, t, f, f.transformer.failing.Store)
	}),
	"RunTestDeleteWithSuggestionAndMissingExpectedTransformOrDecodeError": with(func(ctx context.Context, t *testing.T, f *fixture) {
		suite.RunTestDeleteWithSuggestionAndMissingExpectedTransformOrDecodeError(ctx, t, f)
	}),
	"RunTestGetListWithErrorAggregation": with(func(ctx context.Context, t *testing.T, f *fixture) {
		f.Interface = etcd3.NewStoreWithUnsafeCorruptObjectDeletion(f.Interface, pods)
		suite.RunTestGetListWithErrorAggregation(ctx, t, f, corruptObjectError())
	}),
	"RunTestGetListWithoutErrorAggregation": with(func(ctx context.Context, t *testing.T, f *fixture) {
		suite.RunTestGetListWithoutErrorAggregation(ctx, t, f, corruptObjectError())
	}).gate(features.AllowUnsafeMalformedObjectDeletion, false),
	"RunTestWatchWithUnsafeDelete": with(func(ctx context.Context, t *testing.T, f *fixture) {
		suite.RunTestWatchWithUnsafeDelete(ctx, t, f, corruptObjectError())
	}),
}

func with(run func(context.Context, *testing.T, *fixture)) testCase {
	return func(t *testing.T, endpoints []string) { run(context.Background(), t, newFixture(t, endpoints)) }
}

func plain(run func(context.Context, *testing.T, storage.Interface)) testCase {
	return with(func(ctx context.Context, t *testing.T, f *fixture) { run(ctx, t, f) })
}

func transforming(run func(context.Context, *testing.T, suite.InterfaceWithPrefixTransformer)) testCase {
	return with(func(ctx context.Context, t *testing.T, f *fixture) { run(ctx, t, f) })
}

// These tests count the store's reads. Two gates would add others: the compactor's read in the background, and the
// attempt to use RangeStream, which Skerry refuses.
func counting(run func(context.Context, *testing.T, storage.Interface, suite.CallsValidation)) testCase {
	return with(func(ctx context.Context, t *testing.T, f *fixture) { run(ctx, t, f, f.checkReads) }).
		gate(features.ListFromCacheSnapshot, false).
		gate(features.EtcdRangeStream, false)
}

func (run testCase) gate(name featuregate.Feature, enabled bool) testCase {
	return func(t *testing.T, endpoints []string) {
		gatetesting.SetFeatureGateDuringTest(t, feature.DefaultFeatureGate, name, enabled)
		run(t, endpoints)
	}
}
