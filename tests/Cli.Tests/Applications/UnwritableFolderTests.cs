using Coordination.Cli.Certificates;
using static Coordination.Cli.Tests.Applications.SecuredServer;

namespace Coordination.Cli.Tests.Applications;

public sealed class UnwritableFolderTests
{
    private const UnixFileMode ReadOnly = UnixFileMode.UserRead | UnixFileMode.UserExecute;

    [Fact]
    public async Task A_command_that_cannot_write_its_files_changes_no_znode()
    {
        await using SecuredServer server = await StartAsync();
        await server.SucceedAsync("app add billing", "cert issue bob --read-only");
        string before = (await server.SucceedAsync("tree / --values")).Output;
        (string Line, string File)[] commands =
        [
            ("app add orders", "apps/orders/orders.pem"),
            ("app add shop --identity CN=shop", "apps/shop/appsettings.Production.json"),
            ("app add billing --service invoices", "apps/billing/billing.pem"),
            ("cert issue ann --full", "people/ann/ann.pem"),
            ("cert issue cem --full --identity CN=cem", "people/cem/ca.pem"),
            ("cert renew bob", "people/bob/bob.pem"),
        ];

        foreach ((string line, string file) in commands)
        {
            Block(server.PathOf($"ensemble/{file}"));
            CommandResult result = await server.RunAsync(line);
            SetMode(Path.GetDirectoryName(server.PathOf($"ensemble/{file}"))!, ReadOnly | UnixFileMode.UserWrite);
            Assert.Equal(before, (await server.SucceedAsync("tree / --values")).Output);
            result.Expect(ExitCodes.DiskFailed, "Make the folder writable");
        }

        await server.ExpectAsync("app add more --identity CN=more --directory ensemble/ca.pem", ExitCodes.DiskFailed, "is a file");
        Assert.Equal(before, (await server.SucceedAsync("tree / --values")).Output);
    }

    [Fact]
    public async Task A_key_from_another_authority_stops_add_before_it_registers()
    {
        await using SecuredServer server = await StartAsync();
        using var other = new CertificateAuthority("Other");
        PrivateFile.Write(server.PathOf("ensemble/apps/shop/shop.pem"), other.Issue("CN=shop, O=Acme"));

        await server.ExpectAsync("app add shop", ExitCodes.Conflict, "another authority");

        await server.ExpectAsync("ls /apps", ExitCodes.NotFound);
    }

    [Fact]
    public async Task A_folder_whose_files_are_current_may_be_read_only_and_a_check_leaves_nothing_behind()
    {
        await using SecuredServer server = await StartAsync();
        await server.SucceedAsync("app add orders");
        string folder = server.PathOf("ensemble/apps/orders");
        Directory.SetLastWriteTimeUtc(folder, DateTime.UnixEpoch);
        SetMode(folder, ReadOnly);

        await server.SucceedAsync("app add orders --service carts");

        SetMode(folder, ReadOnly | UnixFileMode.UserWrite);
        Assert.Equal(DateTime.UnixEpoch, Directory.GetLastWriteTimeUtc(folder));
        await server.SucceedAsync("cert renew orders", "app add shop --identity CN=shop --directory new/folder");
        Assert.Empty(Directory.GetFileSystemEntries(server.Tool.Directory.Path, "*.tmp", SearchOption.AllDirectories));
    }

    /// <summary>Makes a file missing and unwritable. A mode does not stop root and means nothing on Windows, so a folder takes the name there.</summary>
    private static void Block(string file)
    {
        string folder = Directory.CreateDirectory(Path.GetDirectoryName(file)!).FullName;
        File.Delete(file);
        if (OperatingSystem.IsWindows() || Environment.IsPrivilegedProcess)
            Directory.CreateDirectory(file);
        else
            SetMode(folder, ReadOnly);
    }

    private static void SetMode(string folder, UnixFileMode mode)
    {
        if (!OperatingSystem.IsWindows())
            File.SetUnixFileMode(folder, mode);
    }
}
