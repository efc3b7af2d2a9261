namespace Coordination.Recipes.Tests;

[Trait("Category", "Gate")]
public sealed class BarrierOnApacheTests(ApacheFixture apache) : BarrierContract(new ApacheWorld(apache));

[Trait("Category", "Gate")]
public sealed class CacheOnApacheTests(ApacheFixture apache) : CacheContract(new ApacheWorld(apache));

[Trait("Category", "Gate")]
public sealed class ConfigurationOnApacheTests(ApacheFixture apache) : ConfigurationContract(new ApacheWorld(apache));

[Trait("Category", "Gate")]
public sealed class DiscoveryOnApacheTests(ApacheFixture apache) : DiscoveryContract(new ApacheWorld(apache));

[Trait("Category", "Gate")]
public sealed class GroupOnApacheTests(ApacheFixture apache) : GroupContract(new ApacheWorld(apache));

[Trait("Category", "Gate")]
public sealed class LatchOnApacheTests(ApacheFixture apache) : LatchContract(new ApacheWorld(apache));

[Trait("Category", "Gate")]
public sealed class JobLeaseOnApacheTests(ApacheFixture apache) : JobLeaseContract(new ApacheWorld(apache));

public sealed class ScheduledJobOnApacheTests(ApacheFixture apache) : ScheduledJobContract(new ApacheWorld(apache));

[Trait("Category", "Gate")]
public sealed class CompositeLockOnApacheTests(ApacheFixture apache) : CompositeLockContract(new ApacheWorld(apache));

[Trait("Category", "Gate")]
public sealed class LockOnApacheTests(ApacheFixture apache) : LockContract(new ApacheWorld(apache));

[Trait("Category", "Gate")]
public sealed class MedallionOnApacheTests(ApacheFixture apache) : MedallionContract(new ApacheWorld(apache));

[Trait("Category", "Gate")]
public sealed class ReaderWriterOnApacheTests(ApacheFixture apache) : ReaderWriterContract(new ApacheWorld(apache));

[Trait("Category", "Gate")]
public sealed class SemaphoreOnApacheTests(ApacheFixture apache) : SemaphoreContract(new ApacheWorld(apache));

[Trait("Category", "Gate")]
public sealed class PartitionerOnApacheTests(ApacheFixture apache) : PartitionerContract(new ApacheWorld(apache));

[Trait("Category", "Gate")]
public sealed class QueueOnApacheTests(ApacheFixture apache) : QueueContract(new ApacheWorld(apache));

[Trait("Category", "Gate")]
public sealed class SharedValueOnApacheTests(ApacheFixture apache) : SharedValueContract(new ApacheWorld(apache));

[Trait("Category", "Gate")]
public sealed class ApplicationOnApacheTests(ApacheFixture apache) : ApplicationContract
{
    protected override Task<string> ServerAsync() => Task.FromResult(apache.ConnectionString);
}

public sealed class WaiterOnApacheTests(ApacheFixture apache) : WaiterContract
{
    protected override Task<string> StartServerAsync() => Task.FromResult(apache.ConnectionString);
}
