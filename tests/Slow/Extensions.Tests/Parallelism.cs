// Several tests run a whole test program, which takes all cores.
[assembly: CollectionBehavior(DisableTestParallelization = true)]
