using Coordination.Protocol;
using Coordination.Server.Diagnostics;
using Coordination.Server.Operations;
using Coordination.Server.Replication;
using Coordination.Server.Runtime.Clients;
using Coordination.Server.Threading;
using Microsoft.Extensions.Logging.Abstractions;

namespace Coordination.Server.Tests.Operations;

public sealed class RevocationListTests
{
    private const string List = "/zookeeper/revoked";

    private static readonly string Entry = $"{List}/{new string('a', 64)}";

    private static readonly ReplicaOptions Options = new() { Access = new AccessRules { HasX509 = true, SuperSubject = "CN=admin" } };

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Only_a_superuser_changes_the_list_although_its_ACL_is_open(bool skipsAcls)
    {
        ReplicaDriver driver = new(Options with { Access = Options.Access with { SkipsLists = skipsAcls } });
        (TestClient admin, TestClient app) = (driver.Connect(certificateSubject: "CN=admin"), driver.Connect(certificateSubject: "CN=app"));

        foreach (string path in (string[])[List, Entry])
        {
            Assert.Equal(ErrorCode.NoAuth, app.Create(path).Error);
            Assert.Equal(ErrorCode.NoAuth, app.MultiResults(new MultiOperation(OpCode.Create, path, [], Acl.Open))[0].Error);
            admin.CreateOrFail(path);
            Assert.Equal(ErrorCode.NoAuth, app.SetData(path, [1]).Error);
            Assert.Equal(ErrorCode.NoAuth, app.Error(OpCode.SetAcl, new SetAclRequest(path, Acl.Open, -1)));
            Assert.Equal(ErrorCode.NoAuth, app.Delete(path).Error);
        }

        Assert.Equal(ErrorCode.Ok, admin.Delete(Entry).Error);
        Assert.Equal(ErrorCode.Ok, app.Create(List + "-other").Error);
    }

    [Theory]
    [InlineData('A', 64, CreateMode.Persistent)]
    [InlineData('a', 40, CreateMode.Persistent)]
    [InlineData('a', 65, CreateMode.Persistent)]
    [InlineData('a', 64, CreateMode.Ephemeral)]
    [InlineData('a', 54, CreateMode.PersistentSequential)]
    public void Entry_that_would_not_revoke_a_key_for_good_is_rejected(char digit, int length, CreateMode mode)
    {
        TestClient admin = new ReplicaDriver(Options).Connect(certificateSubject: "CN=admin");
        admin.CreateOrFail(List);

        Assert.Equal(ErrorCode.BadArguments, admin.Create($"{List}/{new string(digit, length)}", mode: mode).Error);
    }

    [Fact]
    public void Full_tree_does_not_prevent_a_revocation()
    {
        TestClient admin = new ReplicaDriver(Options with { MaxTreeBytes = 1 }).Connect(certificateSubject: "CN=admin");

        Assert.Equal(GrowthGuard.RejectionCode, admin.Create("/a").Error);
        Assert.Equal((ErrorCode.Ok, ErrorCode.Ok), (admin.Create(List).Error, admin.Create(Entry).Error));
    }

    [Fact]
    public void Quota_does_not_prevent_a_revocation()
    {
        ReplicaDriver driver = new(Options with { Rules = new WriteRules { EnforceQuota = true } });
        TestClient admin = driver.Connect(certificateSubject: "CN=admin");
        admin.CreateOrFail("/zookeeper/quota/zookeeper");
        admin.CreateOrFail("/zookeeper/quota/zookeeper/zookeeper_limits", data: "count=-1,bytes=-1=;countHardLimit=1"u8.ToArray());
        admin.CreateOrFail("/zookeeper/quota/zookeeper/zookeeper_stats", data: "count=0,bytes=0"u8.ToArray());

        Assert.Equal(ErrorCode.QuotaExceeded, driver.Connect(certificateSubject: "CN=app").Create("/zookeeper/a").Error);
        Assert.Equal((ErrorCode.Ok, ErrorCode.Ok), (admin.Create(List).Error, admin.Create(Entry).Error));
    }

    [Fact]
    public void Stored_revocation_applies_before_the_first_loop_iteration()
    {
        ReplicaDriver driver = new(Options);
        TestClient admin = driver.Connect(certificateSubject: "CN=admin");
        admin.CreateOrFail(List);
        admin.CreateOrFail(Entry);

        RevocationGuard guard = new(driver.Replica, new ServerLog(NullLogger.Instance, new MonotonicClock(TimeProvider.System)));

        Assert.True(guard.Rejects(new("CN=app", new string('a', 64)), remote: null));
    }
}
