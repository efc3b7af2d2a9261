using System.Text;
using Coordination.Protocol;
using Coordination.Server.Tests.Network.Tls;
using Coordination.Testing;

namespace Coordination.Server.Tests.Hosting;

/// <summary>Puts a recognizable string into every secret that the server accepts, and searches the log and command output for it.</summary>
public sealed class CanaryTests
{
    private const string Canary = "kanarienvogel";

    [Fact]
    public async Task No_secret_appears_in_the_log_or_a_four_letter_response()
    {
        string digest = DigestIdentity.Create("admin", Canary);
        await using TlsFixture fixture = await TlsFixture.StartAsync((options, w) =>
        {
            options.FourLetterWords = new HashSet<string>(StringComparer.Ordinal) { "*" };
            options.Security.SuperDigest = digest;
            options.Security.EnsembleSecretFile = w.Directory.Combine("secret");
            File.WriteAllText(options.Security.EnsembleSecretFile, Canary + Canary);
            if (!OperatingSystem.IsWindows())
                File.SetUnixFileMode(options.Security.EnsembleSecretFile, UnixFileMode.UserRead | UnixFileMode.UserWrite);
            options.Tls.Certificate = null;
            options.Tls.KeyStore.Location = w.Directory.Combine("server.pem");
            options.Tls.KeyStore.Password = Canary;
            options.Tls.ReloadCertificates = true;
            TestAuthority.WritePem(options.Tls.KeyStore.Location, w.Authority.Issue("CN=server"), Canary);
        });

        using RawClient admin = await fixture.ConnectAsync(fixture.Authority.Issue("CN=bob"));
        await admin.CallAsync(OpCode.Auth, new AuthPacket(0, "digest", Encoding.UTF8.GetBytes($"admin:{Canary}")));
        await admin.CallAsync(OpCode.Create, new CreateRequest($"/{Guid.NewGuid():n}", Encoding.UTF8.GetBytes(Canary), Acl.Creator, CreateMode.Ephemeral));
        await admin.CallAsync(OpCode.GetChildren, new GetChildrenRequest("/", true));

        // Error paths are the likeliest to leak: refused credentials, a wrong session password, and a key that cannot be decrypted.
        using RawClient refused = await fixture.Server.ConnectAsync();
        await refused.CallAsync(OpCode.Auth, new AuthPacket(0, Canary, Encoding.UTF8.GetBytes(Canary)));
        using RawClient thief = await RawClient.ConnectAsync(
            fixture.Server.Endpoint, 10_000, admin.Session.SessionId, Encoding.UTF8.GetBytes(Canary.PadRight(16)[..16]));
        TestAuthority.WritePem(fixture.Directory.Combine("server.pem"), fixture.Authority.Issue("CN=server"), "another");
        fixture.Server.Time.Advance(TimeSpan.FromSeconds(1));
        await Eventually.HoldsAsync(
            () => fixture.Server.Log.Any(static line => line.StartsWith("502 ", StringComparison.Ordinal)), Hang.Limit, () => "not reloaded");

        StringBuilder output = new();
        foreach (string word in (string[])["conf", "cons", "dirs", "dump", "envi", "hash", "mntr", "srvr", "stat", "wchc", "wchp", "wchs"])
            output.AppendLine(await FourLetterWord.SendCommandAsync(fixture.Server.Endpoint.Port, word, TestContext.Current.CancellationToken));
        output.AppendJoin('\n', fixture.Server.Log);

        string[] secrets =
        [
            Canary, digest.Split(':')[1], Convert.ToHexString(admin.Session.Password!), Convert.ToBase64String(admin.Session.Password!),
        ];
        Assert.All(secrets, secret => Assert.DoesNotContain(secret, output.ToString(), StringComparison.OrdinalIgnoreCase));
        Assert.Contains("secureClientPort=" + fixture.Secure.Port, output.ToString(), StringComparison.Ordinal);
    }
}
