using Coordination.Protocol;
using Coordination.Server.Sessions;
using Coordination.Testing;

namespace Coordination.Server.Tests.Hosting.Isolation;

/// <summary>
/// Tests a gradual rollout of the session secret, the key from which members derive unpredictable session passwords. Apache's predictable
/// password is accepted only for sessions opened without the secret.
/// </summary>
public sealed class SessionSecretTests
{
    private const int OlderSessionsExposed = 763;

    [Fact]
    public async Task An_ensemble_created_with_a_session_secret_never_accepts_Apaches_predictable_session_password()
    {
        await using IsolationRun run = new();
        Array.ForEach(run.All, GiveSecret);
        await run.ServeAsync(run[1], run[2]);
        ConnectResponse[] sessions = [await OpenAsync(run[1]), await OpenAsync(run[2])];
        await run.ServeAllAsync();
        await AssertProtectedAsync(run, sessions);

        // Simulate a replaced disk.
        await IsolationRun.StopAsync(run[3]);
        Directory.Delete(Path.Combine(run[3].DataDirectory, "version-2"), recursive: true);
        File.Delete(Path.Combine(run[3].DataDirectory, "session-passwords"));
        await run.ServeAllAsync();
        await AssertProtectedAsync(run, sessions);
    }

    [Theory]
    [InlineData(MemberKind.Apache)]
    [InlineData(MemberKind.LatestRelease)]
    public async Task Adding_a_session_secret_keeps_existing_sessions_and_protects_new_ones(MemberKind kind)
    {
        await using IsolationRun run = new(new() { Kinds = [kind, kind, kind] });
        await run.ServeAllAsync();
        List<ConnectResponse> older = [await OpenAsync(run[1])];
        foreach (MemberProcess member in run.All)
        {
            // The last member does not have the session secret yet, so it still opens unprotected sessions.
            older.Add(await OpenAsync(run[3]));
            await IsolationRun.StopAsync(member);
            member.Kind = MemberKind.Current;
            GiveSecret(member);
            await run.ServeAllAsync();
        }

        await AssertResumesAsync(run, older);
        await AssertProtectedAsync(run, [await OpenAsync(run[1]), await OpenAsync(run[2]), await OpenAsync(run[3])]);
    }

    [Fact]
    public async Task A_session_opened_on_Apache_can_be_resumed_on_a_new_member_that_has_a_session_secret()
    {
        await using IsolationRun run = new(new() { Kinds = [MemberKind.Apache, MemberKind.Apache, MemberKind.Current] });
        await run.ServeAsync(run[1], run[2]);
        ConnectResponse session = await OpenAsync(run[1]);
        GiveSecret(run[3]);
        await run.ServeAllAsync();

        await AssertResumesAsync(run, [session]);
    }

    [Fact]
    public async Task A_session_opened_before_the_session_secret_was_set_is_rejected_by_a_new_member_but_resumes_on_an_old_one()
    {
        await using IsolationRun run = new();
        await run.ServeAsync(run[1], run[2]);
        ConnectResponse session = await OpenAsync(run[1]);
        await IsolationRun.StopAsync(run[2], run[1]);
        Array.ForEach(run.All, GiveSecret);
        await run.ServeAsync(run[1], run[2]);
        await run.ServeAllAsync();

        await Assert.ThrowsAsync<IOException>(() => OpenAsync(run[3], session.SessionId, session.Password));

        // A member that joined before the secret was set accepts the old password. It returns a password derived from the secret, which the
        // new member accepts too.
        ConnectResponse resumed = await OpenAsync(run[1], session.SessionId, session.Password);
        Assert.Equal(session.SessionId, resumed.SessionId);
        await AssertResumesAsync(run, [resumed]);
        await run.WarningAsync(OlderSessionsExposed, run[1]);
        Assert.False(IsolationRun.HasLogged(run[3], OlderSessionsExposed));
    }

    private static void GiveSecret(MemberProcess member)
    {
        string file = Path.Combine(member.DataDirectory, "..", "secret");
        File.WriteAllText(file, "a secret that is long enough");
        if (!OperatingSystem.IsWindows())
            File.SetUnixFileMode(file, UnixFileMode.UserRead | UnixFileMode.UserWrite);
        member.WriteConfiguration();
        File.AppendAllLines(member.ConfigurationFile, [$"coordination.ensembleSecretFile={Path.GetFullPath(file)}"]);
    }

    private static async Task<ConnectResponse> OpenAsync(MemberProcess member, long id = 0, byte[]? password = null)
    {
        using RawClient client = await RawClient.ConnectAsync(member.Endpoint, 60_000, id, password);
        return client.Session;
    }

    private static async Task AssertResumesAsync(IsolationRun run, IEnumerable<ConnectResponse> sessions)
    {
        foreach (ConnectResponse session in sessions)
        {
            foreach (MemberProcess member in run.All)
                Assert.Equal(session.SessionId, (await OpenAsync(member, session.SessionId, session.Password)).SessionId);
        }
    }

    private static async Task AssertProtectedAsync(IsolationRun run, ConnectResponse[] sessions)
    {
        // Resuming the sessions first also ensures that every member has applied their creation.
        await AssertResumesAsync(run, sessions);
        foreach (long id in sessions.Select(static session => session.SessionId))
        {
            foreach (MemberProcess member in run.All)
                await Assert.ThrowsAsync<IOException>(() => OpenAsync(member, id, SessionPassword.For(id)));
        }

        await AssertResumesAsync(run, sessions);
    }
}
