// Each fuzzer uses all available cores, so running them in parallel would distort their measurements.
[assembly: CollectionBehavior(DisableTestParallelization = true)]
