using Coordination.Protocol;
using Coordination.Server.Replication;
using Coordination.Server.Sessions;
using Coordination.Server.Tests.Replication.Ensemble;
using Coordination.Testing;

namespace Coordination.Server.Tests.Sessions;

public sealed class SessionPasswordTests
{
    private const long Since = 0x100000000000010;

    private static readonly byte[] Secret = [.. "a secret of an ensemble"u8];

    [Fact]
    public void Session_password_depends_on_the_ensemble_secret_and_the_session_id()
    {
        SessionPasswords keyed = new(Secret, Since);
        byte[] password = keyed.For(Since);
        Assert.Equal(16, password.Length);
        Assert.True(keyed.Matches(Since, password));
        Assert.False(keyed.Matches(Since + 1, password));
        Assert.False(keyed.Matches(Since, password.AsSpan(0, 15)));
        Assert.False(keyed.Matches(Since, default));
        Assert.NotEqual(password, new SessionPasswords([.. "another secret"u8], Since).For(Since));
        Assert.NotEqual(password, SessionPassword.For(Since));
        Assert.False(keyed.Matches(0, keyed.For(0)));
    }

    [Fact]
    public void Session_older_than_the_secret_accepts_both_the_Apache_password_and_the_secret_based_one()
    {
        SessionPasswords keyed = new(Secret, Since);
        Assert.True(keyed.Matches(Since - 1, SessionPassword.For(Since - 1)));
        Assert.True(keyed.Matches(Since - 1, keyed.For(Since - 1)));
        Assert.False(keyed.Matches(Since, SessionPassword.For(Since)));

        const long ofServerTwo = 0x200000000000010;
        Assert.True(keyed.Matches(ofServerTwo, SessionPassword.For(ofServerTwo)));
    }

    [Fact]
    public void Timestamp_in_the_session_id_decides_whether_a_session_predates_a_shared_secret()
    {
        SessionPasswords shared = new(Secret, Since) { AreShared = true };
        const long server = 0x700000000000000;
        long clock = Since & ((1L << 56) - 1);
        Assert.True(shared.Matches(server | (clock - 1), SessionPassword.For(server | (clock - 1))));
        Assert.False(shared.Matches(server | clock, SessionPassword.For(server | clock)));
        Assert.True(shared.Matches(server | clock, shared.For(server | clock)));
    }

    [Fact]
    public void Session_cannot_be_resumed_with_a_guessed_password()
    {
        ReplicaDriver driver = new(new ReplicaOptions
        {
            TickMilliseconds = 2000,
            SessionIdSeedMilliseconds = 1_000_000,
            Passwords = new SessionPasswords(Secret, 0x100000000000000),
        });
        TestClient owner = driver.Connect();
        byte[] password = owner.Handshake.Password!;
        Assert.NotEqual(SessionPassword.For(owner.SessionId), password);
        Assert.Equal(0, Reattach(driver, owner.SessionId, SessionPassword.For(owner.SessionId)).SessionId);
        Assert.Equal(owner.SessionId, Reattach(driver, owner.SessionId, password).SessionId);
    }

    [Fact]
    public void New_session_rejects_the_Apache_password_even_if_the_clock_was_set_back_after_adding_the_secret()
    {
        ReplicaDriver driver = new(new ReplicaOptions
        {
            TickMilliseconds = 2000,
            SessionIdSeedMilliseconds = 1_000_000,
            Passwords = new SessionPasswords(Secret, 0x1ff000000000000),
        });
        TestClient client = driver.Connect();
        Assert.Equal(0x1ff000000000000, client.SessionId);
        Assert.Equal(0, Reattach(driver, client.SessionId, SessionPassword.For(client.SessionId)).SessionId);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Server_that_always_had_a_secret_accepts_Apache_style_passwords_only_for_sessions_that_Apache_created(bool isMember)
    {
        SessionPasswords keyed = new(Secret, SessionIds.First(3, SessionPasswords.AlwaysKeyedMilliseconds)) { AreShared = isMember };
        long own = SessionIds.First(1, new DateTimeOffset(2026, 1, 1, 0, 0, 0, TimeSpan.Zero).ToUnixTimeMilliseconds());
        long apache = SessionIds.First(1, (long)TimeSpan.FromDays(3000).TotalMilliseconds);

        Assert.False(keyed.Matches(own, SessionPassword.For(own)));
        Assert.True(keyed.Matches(apache, SessionPassword.For(apache)));
    }

    [Fact]
    public void Member_that_requires_the_secret_does_not_report_a_live_session_with_an_Apache_password_as_expired()
    {
        ScriptedEnsemble cluster = new(options: static options => options with
        {
            Passwords = options.ServerId == 3 ? new SessionPasswords(Secret, 0) { AreShared = true } : SessionPasswords.ApacheCompatible,
        });
        TestClient owner = cluster[1].Connect(timeout: 2000);
        cluster.Settle();

        TestClient moved = cluster[3].Accept();
        moved.SendConnect(new ConnectRequest(0, 0, 2000, owner.SessionId, owner.Handshake.Password, false));
        Assert.Equal((CloseReason.HandshakeRefused, 0), (moved.Closed, moved.Waiting));
        Assert.Equal(ErrorCode.Ok, owner.Create("/still-open").Error);

        cluster.Pass(3000);
        Assert.Equal(0, cluster[3].Reattach(owner).SessionId);
    }

    [Fact]
    public void Session_ids_of_server_255_start_with_the_server_id()
    {
        ReplicaDriver driver = new(new ReplicaOptions { ServerId = 255, SessionIdSeedMilliseconds = 1 });

        Assert.Equal(SessionIds.First(255, 1), driver.Connect().SessionId);
    }

    [Fact]
    public void Randomly_guessed_passwords_are_rejected()
    {
        SessionPasswords keyed = new(Secret, Since);
        Random random = new(20261120);
        var guess = new byte[SessionPassword.Size];
        for (int i = TestScale.Of(200_000, 2_000_000, 10_000_000); i > 0; i--)
        {
            random.NextBytes(guess);
            Assert.False(keyed.Matches(Since + (i % 16), guess));
        }
    }

    private static ConnectResponse Reattach(ReplicaDriver driver, long id, byte[] password)
    {
        TestClient client = driver.Accept();
        client.SendConnect(new ConnectRequest(0, 0, 10_000, id, password, false));
        return client.ReadConnectResponse();
    }
}
