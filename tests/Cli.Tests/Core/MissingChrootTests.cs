using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Cli.Tests.Core;

/// <summary>The SDK shows a missing chroot as an empty one, so every answer about a mistyped chroot would look healthy.</summary>
public sealed class MissingChrootTests
{
    private const string Warning = "The chroot /shpo does not exist.";

    private static readonly string[] Readers =
    [
        "leaders --failing", "leaders --failing --json", "leaders", "leaders /leaders", "locks", "locks --json", "partitions", "partitions --all",
        "partitions 17", "services", "queues", "jobs", "jobs show report", "handover /leaders/main", "break-lock /locks/job", "ls", "tree", "du /",
        "get /", "stat /", "acl /", "export /", "quota list", "config get", "config history", "config status",
    ];

    [Fact]
    public async Task Every_reader_says_once_that_the_chroot_does_not_exist_and_keeps_its_exit_code()
    {
        await using TestTool tool = await TestTool.StartAsync();
        await tool.Client.CreateAsync("/shop");
        await tool.Client.CreateOrSetAsync("/apps/:services/billing/b1", """{"name":"billing","id":"b1","address":"h","port":81}""");

        foreach (string line in Readers)
        {
            CommandResult mistyped = await RunAsync(tool, line, "/shpo");
            CommandResult empty = await RunAsync(tool, line, "/shop");

            Assert.Equal((line, 1, empty.ExitCode), (line, mistyped.Error.Split(Warning).Length - 1, mistyped.ExitCode));
            Assert.DoesNotContain("The chroot", empty.Error + mistyped.Output, StringComparison.Ordinal);
        }

        Assert.Null(await tool.Client.ExistsAsync("/shpo"));
    }

    [Fact]
    public async Task The_first_write_still_creates_the_chroot()
    {
        await using TestTool tool = await TestTool.StartAsync();

        (await RunAsync(tool, "create /first", "/shpo")).Expect(ExitCodes.Success, Warning);

        Assert.Empty((await RunAsync(tool, "ls", "/shpo")).Expect(ExitCodes.Success).Error);
    }

    [Fact]
    public async Task A_chroot_that_the_client_may_not_read_is_not_missing()
    {
        await using TestTool tool = await TestTool.StartAsync();
        await tool.Client.CreateOrSetAsync("/shop/open", "");
        await tool.Client.SetAclAsync("/shop", [new(Permissions.Create, "world", "anyone")]);

        Assert.Empty((await RunAsync(tool, "ls /open", "/shop")).Expect(ExitCodes.Success).Error);
    }

    private static Task<CommandResult> RunAsync(TestTool tool, string line, string chroot) =>
        tool.RunAsync([.. line.Split(' '), "--server", tool.Server.ConnectionString + chroot]);
}
