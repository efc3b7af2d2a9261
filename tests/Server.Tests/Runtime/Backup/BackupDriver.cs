using System.Net.Sockets;
using Coordination.Protocol;
using Coordination.Server.Hosting;
using Coordination.Server.Runtime.Backup;
using Coordination.Server.Tests.Hosting;
using Coordination.Testing;

namespace Coordination.Server.Tests.Runtime.Backup;

internal static class BackupDriver
{
    public static async Task<(Zxid Zxid, byte[] File)> SnapshotAsync(this ServerHost host)
    {
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        using BackupSnapshot snapshot = await host.Backups.TakeSnapshotAsync(cancellation).WaitAsync(Hang.Limit, cancellation);
        using MemoryStream file = new();
        await snapshot.Content.CopyToAsync(file, cancellation);
        Assert.Equal(snapshot.Length, file.Length);
        return (new Zxid(snapshot.Zxid), file.ToArray());
    }

    public static async Task<Zxid> RestoreAsync(this ServerHost host, byte[] file)
    {
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        using MemoryStream stream = new(file);
        return new Zxid(await host.Backups.RestoreAsync(stream, cancellation).WaitAsync(Hang.Limit, cancellation));
    }

    public static async Task<bool> OpensSessionAsync(this TestServer server)
    {
        try
        {
            using RawClient client = await server.ConnectAsync();
            return client.Session.SessionId != 0;
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            return false;
        }
    }
}
