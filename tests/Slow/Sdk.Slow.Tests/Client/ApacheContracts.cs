namespace Coordination.Client.Tests;

[Collection(nameof(ApacheFixture))]
[Trait("Category", "Gate")]
public sealed class ApacheChrootContract(ApacheFixture server) : ChrootContract(server);

[Collection(nameof(ApacheFixture))]
[Trait("Category", "Gate")]
public sealed class ApacheFaultContract(ApacheFixture server) : FaultContract(server);

[Collection(nameof(ApacheFixture))]
[Trait("Category", "Gate")]
public sealed class ApacheQueryContract(ApacheFixture server) : QueryContract(server);

[Collection(nameof(ApacheFixture))]
[Trait("Category", "Gate")]
public sealed class ApacheManyWatchesContract(ApacheFixture server) : ManyWatchesContract(server);

[Collection(nameof(ApacheFixture))]
[Trait("Category", "Gate")]
public sealed class ApacheOperationContract(ApacheFixture server) : OperationContract(server);

[Collection(nameof(ApacheFixture))]
[Trait("Category", "Gate")]
public sealed class ApacheWatchContract(ApacheFixture server) : WatchContract(server);

[Collection(nameof(ApacheFixture))]
public sealed class ApacheResyncContract(ApacheFixture server) : ResyncContract(server, omitsValues: false);

[Collection(nameof(ApacheFixture))]
public sealed class ApacheZnodeExtensionContract(ApacheFixture server) : ZnodeExtensionContract(server);
