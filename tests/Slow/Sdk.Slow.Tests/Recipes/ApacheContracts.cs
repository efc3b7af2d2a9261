namespace Coordination.Recipes.Tests;

[Trait("Category", "Gate")]
public sealed class BarrierOnApacheTests(ApacheFixture apache) : BarrierContract(new ApacheRecipeFixture(apache));

[Trait("Category", "Gate")]
public sealed class CacheOnApacheTests(ApacheFixture apache) : CacheContract(new ApacheRecipeFixture(apache));

[Trait("Category", "Gate")]
public sealed class ConfigurationOnApacheTests(ApacheFixture apache) : ConfigurationContract(new ApacheRecipeFixture(apache));

[Trait("Category", "Gate")]
public sealed class DiscoveryOnApacheTests(ApacheFixture apache) : DiscoveryContract(new ApacheRecipeFixture(apache));

[Trait("Category", "Gate")]
public sealed class GroupOnApacheTests(ApacheFixture apache) : GroupContract(new ApacheRecipeFixture(apache));

[Trait("Category", "Gate")]
public sealed class LatchOnApacheTests(ApacheFixture apache) : LatchContract(new ApacheRecipeFixture(apache));

[Trait("Category", "Gate")]
public sealed class JobLeaseOnApacheTests(ApacheFixture apache) : JobLeaseContract(new ApacheRecipeFixture(apache));

public sealed class ScheduledJobOnApacheTests(ApacheFixture apache) : ScheduledJobContract(new ApacheRecipeFixture(apache));

[Trait("Category", "Gate")]
public sealed class CompositeLockOnApacheTests(ApacheFixture apache) : CompositeLockContract(new ApacheRecipeFixture(apache));

[Trait("Category", "Gate")]
public sealed class LockOnApacheTests(ApacheFixture apache) : LockContract(new ApacheRecipeFixture(apache));

[Trait("Category", "Gate")]
public sealed class MedallionOnApacheTests(ApacheFixture apache) : MedallionContract(new ApacheRecipeFixture(apache));

[Trait("Category", "Gate")]
public sealed class ReaderWriterOnApacheTests(ApacheFixture apache) : ReaderWriterContract(new ApacheRecipeFixture(apache));

[Trait("Category", "Gate")]
public sealed class SemaphoreOnApacheTests(ApacheFixture apache) : SemaphoreContract(new ApacheRecipeFixture(apache));

[Trait("Category", "Gate")]
public sealed class PartitionerOnApacheTests(ApacheFixture apache) : PartitionerContract(new ApacheRecipeFixture(apache));

[Trait("Category", "Gate")]
public sealed class FailureReportOnApacheTests(ApacheFixture apache) : FailureReportContract(new ApacheRecipeFixture(apache));

public sealed class PartitionSharingOnApacheTests(ApacheFixture apache) : PartitionSharingContract(new ApacheRecipeFixture(apache));

public sealed class FixedListOnApacheTests(ApacheFixture apache) : FixedListContract(new ApacheRecipeFixture(apache));

public sealed class StandbyOnApacheTests(ApacheFixture apache) : StandbyContract(new ApacheRecipeFixture(apache));

public sealed class CrashLoopOnApacheTests(ApacheFixture apache) : CrashLoopContract(new ApacheRecipeFixture(apache));

[Trait("Category", "Gate")]
public sealed class QueueOnApacheTests(ApacheFixture apache) : QueueContract(new ApacheRecipeFixture(apache));

[Trait("Category", "Gate")]
public sealed class SharedValueOnApacheTests(ApacheFixture apache) : SharedValueContract(new ApacheRecipeFixture(apache));

[Trait("Category", "Gate")]
public sealed class ApplicationOnApacheTests(ApacheFixture apache) : ApplicationContract
{
    protected override Task<string> ServerAsync() => Task.FromResult(apache.ConnectionString);
}

public sealed class WaiterOnApacheTests(ApacheFixture apache) : WaiterContract
{
    protected override Task<string> StartServerAsync() => Task.FromResult(apache.ConnectionString);
}

public sealed class ObservedLeaderOnApacheTests(ApacheFixture apache) : ObservedLeaderContract
{
    protected override TimeProvider Clock => TimeProvider.System;

    protected override Task<string> StartServerAsync() => Task.FromResult(apache.ConnectionString);
}
