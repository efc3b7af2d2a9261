using Coordination.Protocol;
using Coordination.Server.Diagnostics;
using Coordination.Server.Operations;
using Coordination.Server.Replication;

namespace Coordination.Server.Tests.Replication;

public sealed class AuditTests
{
    private readonly ReplicaDriver _driver = new(new ReplicaOptions { Audits = true, Rules = new WriteRules { ExtendedTypes = true } });

    private string[] Lines => [.. _driver.Audit.Select(static record => AuditFormat.Format(record, "zk"))];

    /// <summary>Each audit line from its operation field on, with tabs replaced by spaces.</summary>
    private string[] Operations => [.. Lines.Select(static line => line.Split("\toperation=")[1].Replace('\t', ' '))];

    [Fact]
    public void Audit_line_has_Apaches_fields_in_the_same_order()
    {
        TestClient client = _driver.Connect(address: "10.1.2.3");
        client.AddDigest("alice:secret");
        client.CreateOrFail("/e", CreateMode.Ephemeral);
        client.GetData("/e");
        client.Call(OpCode.CloseSession, default(EmptyRecord));

        string session = $"session=0x{client.SessionId:x}";
        Assert.Equal(
            [
                $"{session}\tuser=10.1.2.3,alice\tip=10.1.2.3\toperation=create\tznode=/e\tznode_type=ephemeral\tresult=success",
                $"{session}\tuser=zk\toperation=ephemeralZNodeDeletionOnSessionCloseOrExpire\tznode=/e\tresult=success",
            ],
            Lines);
    }

    [Fact]
    public void Successful_and_failed_writes_are_audited_with_their_arguments()
    {
        TestClient client = _driver.Connect();
        client.CreateOrFail("/s", CreateMode.PersistentSequential);
        client.Call(OpCode.CreateTtl, new CreateTtlRequest("/t", [], Acl.Open, CreateMode.PersistentWithTtl, 60_000));
        client.Create("/none/a", mode: CreateMode.EphemeralSequential);
        client.SetData("/t", [1]);
        client.Delete("/t", version: 7);
        client.Call(OpCode.SetAcl, new SetAclRequest("/t", Acl.Open, -1));
        client.Call(OpCode.SetData, default(EmptyRecord));

        Assert.Equal(
            [
                "create znode=/s0000000000 znode_type=persistent_sequential result=success",
                "create znode=/t znode_type=persistent_with_ttl result=success",
                "create znode=/none/a znode_type=ephemeral_sequential result=failure",
                "setData znode=/t result=success",
                "delete znode=/t result=failure",
                "setAcl znode=/t acl=world:anyone:cdrwa result=success",
                "setData result=failure",
            ],
            Operations);
    }

    [Fact]
    public void Multi_is_audited_with_one_line_per_write_or_a_single_line_if_it_fails()
    {
        TestClient client = _driver.Connect();
        client.Multi(
            new(OpCode.Check, "/"), new(OpCode.Create, "/q", [], Acl.Open, CreateMode.EphemeralSequential), new(OpCode.SetData, "/"));
        client.Multi(new(OpCode.SetData, "/"), new(OpCode.Delete, "/none"));
        client.Multi(new MultiOperation(OpCode.Check, "/"));

        Assert.Equal(
            [
                "create znode=/q0000000000 znode_type=ephemeral_sequential result=success",
                "setData znode=/ result=success",
                "multiOperation result=failure",
            ],
            Operations);
    }

    [Fact]
    public void Write_is_audited_when_it_commits_even_if_its_client_has_disconnected()
    {
        TestClient client = _driver.Connect();
        _driver.AutoPersist = false;
        client.Send(OpCode.SetData, new SetDataRequest("/", [1], -1));
        client.AddDigest("later:secret");
        client.Disconnect();
        Assert.Empty(Lines);

        _driver.Persist();

        Assert.Equal(["setData znode=/ result=success"], Operations);
        Assert.Contains("\tuser=127.0.0.1\t", Lines[0], StringComparison.Ordinal);
    }

    [Fact]
    public void Write_rejected_for_a_full_disk_is_audited_as_a_failure()
    {
        TestClient client = _driver.Connect();
        _driver.RunIteration(() => _driver.Replica.SetDiskReserve(isReached: true));
        client.Delete("/a");
        Assert.Equal(["delete znode=/a result=failure"], Operations);
    }

    [Fact]
    public void Write_interrupted_by_a_restore_is_audited_with_an_unknown_outcome()
    {
        TestClient client = _driver.Connect();
        _driver.AutoPersist = false;
        client.Send(OpCode.SetData, new SetDataRequest("/", [1], -1));
        _driver.RunIteration(() => _driver.Replica.Restore(new RecoveredState()));
        Assert.Equal(["setData znode=/ result=invoked"], Operations);
    }

    [Fact]
    public void Client_supplied_strings_cannot_inject_a_field_a_user_or_a_line_into_the_audit_log()
    {
        TestClient client = _driver.Connect();
        client.AddDigest("eve,root\tresult=success\r\n:secret");
        client.Delete("/a\\n\u001b[2J\u2028\u202eü");

        string[] fields = Assert.Single(Lines).Split('\t');
        Assert.Equal(6, fields.Length);
        Assert.Equal(@"user=127.0.0.1,eve%2Croot\tresult=success\r\n", fields[1]);
        Assert.Equal(@"znode=/a\\n\u001b[2J\u2028\u202eü", fields[4]);
    }

    [Theory]
    [InlineData("digest", "bob:c2VjcmV0", "digest:bob:x:r")]
    [InlineData("digest", "c2VjcmV0", "digest:x:r")]
    [InlineData("auth", "bob:secret", "auth:bob:x:r")]
    [InlineData("auth", "", "auth::r")]
    [InlineData("Digest", "bob:secret", "Digest:bob:x:r")]
    [InlineData("ip", "::1", "ip:::1:r")]
    public void ACL_is_audited_without_passwords_and_hashes(string scheme, string id, string expected)
    {
        _driver.Connect().Call(OpCode.SetAcl, new SetAclRequest("/none", [new Acl(Permissions.Read, scheme, id), Acl.Open[0]], -1));
        Assert.Equal([$"setAcl znode=/none acl={expected},world:anyone:cdrwa result=failure"], Operations);
    }

    [Fact]
    public void Audit_log_truncates_long_digest_user_names_but_keeps_the_ip_and_SASL_identities()
    {
        AuthId[] identities = [new("ip", "10.0.0.1"), new("digest", new string('a', 60_000) + ":hash"), new("sasl", "eve")];
        string user = AuditFormat.Format(new AuditRecord(AuditOperation.Delete, AuditResult.Success) { Identities = identities }, "zk")
            .Split('\t')[0];
        Assert.Equal("user=" + "10.0.0.1,eve,".PadRight(AuditFormat.MaxUserLength, 'a') + "...", user);
    }

    [Fact]
    public void Auditing_is_off_by_default()
    {
        var driver = new ReplicaDriver();
        TestClient client = driver.Connect();
        client.CreateOrFail("/e", CreateMode.Ephemeral);
        client.Delete("/none");
        client.Call(OpCode.CloseSession, default(EmptyRecord));
        Assert.Empty(driver.Audit);
    }
}
