using System.Security.Cryptography;
using System.Text;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.Logging.Abstractions;

namespace Coordination.Client.Tests;

/// <summary>Opens <c>recovery/</c> in tests/Releases, which the application in eng/release-data/HostedContent.cs wrote.</summary>
public sealed class ReleasedRecoveryTests
{
    public static TheoryData<string> Releases => [.. ReleasedFiles.Since("0.4.0")];

    [Theory]
    [MemberData(nameof(Releases))]
    public async Task A_recovery_file_from_an_earlier_release_is_found_and_resumes_its_session(string release)
    {
        using TempDirectory recovery = ReleasedFiles.Copy(release, "recovery");
        using TempDirectory data = ReleasedFiles.Copy(release, "standalone");
        string servers = await File.ReadAllTextAsync(ReleasedFiles.PathOf(release, "expected", "recovery.servers.txt"), Cancellation);
        var directory = new TicketDirectory(recovery.Path, TicketDirectory.EnsembleOf(servers.Trim()), TimeProvider.System, NullLogger.Instance);
        string file = Assert.Single(directory.List());
        RenewChecksum(file);

        SessionTicket? ticket = directory.TakeIfAbandoned(file);

        Assert.NotNull(ticket);
        Assert.Equal(TimeSpan.FromMinutes(10), ticket.Timeout);
        await using EmbeddedServer server = await EmbeddedServer.StartAsync(new() { DataDirectory = data.Path, MaxSessionTimeout = ticket.Timeout }, Cancellation);
        await using var client = new CoordinationClient(
            new() { ConnectionString = server.ConnectionString, OperationTimeout = Hang.Limit }, new() { Resume = ticket });
        Assert.Equal(ticket.Id, (await client.ConnectAsync(Cancellation)).Id);
    }

    /// <summary>Writes the checksum that release 0.4.0 computes for this file and this boot. Do not change the formula.</summary>
    private static void RenewChecksum(string file)
    {
        byte[] body = File.ReadAllBytes(file)[SHA256.HashSizeInBytes..];
        byte[] bootAndName = Encoding.UTF8.GetBytes($"{LocalFile.BootId()} {Path.GetFileName(file)}");
        using FileStream stream = File.Open(file, FileMode.Open);
        stream.Write(SHA256.HashData([.. bootAndName, .. LocalFile.IdentityOf(stream.SafeFileHandle), .. body]));
    }
}
