using System.Text.Json;
using Coordination.Recipes;
using Coordination.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Cli.Tests.Recipes;

public sealed class DeadlockViewTests
{
    [Theory]
    [InlineData(61, true)]
    [InlineData(-3600, false)]
    public async Task Locks_and_doctor_warn_of_a_cycle_only_when_it_is_old(int age, bool isShown)
    {
        await using TestTool tool = await TestTool.StartAsync(new() { TimeProvider = new FakeTimeProvider(DateTimeOffset.UtcNow.AddSeconds(-age)) });
        int healthy = (await tool.RunAsync("doctor", "--strict")).ExitCode;
        var proceed = new TaskCompletionSource();
        Task[] calls = [TransferAsync("/locks/a", "/locks/b"), TransferAsync("/locks/b", "/locks/a")];
        await UntilQueuedAsync(1);
        proceed.SetResult();
        await UntilQueuedAsync(2);

        CommandResult locks = await tool.SucceedAsync("locks", "--json");
        CommandResult doctor = await tool.RunAsync("doctor", "--strict", "--json");

        string me = RecipeContext.DefaultIdentity;
        string cycle = $"Possible deadlock: {me} holds /locks/a and waits for /locks/b; {me} holds /locks/b and waits for /locks/a.";
        Assert.Equal((2, isShown), (locks.Json.GetArrayLength(), locks.Error.Contains(cycle, StringComparison.Ordinal)));
        Assert.Equal(
            isShown ? [$"warning {cycle}"] : [],
            from JsonElement finding in doctor.Json.GetProperty("findings").EnumerateArray()
            where finding.GetProperty("check").GetString() == "deadlock"
            select $"{finding.GetProperty("severity")} {finding.GetProperty("message")}");
        Assert.Equal(isShown ? ExitCodes.CheckFailed : healthy, doctor.ExitCode);

        string token = locks.Json[0].GetProperty("holders")[0].GetProperty("fencingToken").GetString()!;
        await tool.SucceedAsync("break-lock", "/locks/a", "--token", token, "--yes");
        await Task.WhenAll(calls).WaitAsync(Hang.Limit);

        async Task TransferAsync(string from, string to)
        {
            await using IDistributedLockHandle first = await tool.Client.CreateLock(from).AcquireAsync();
            await proceed.Task;
            await using IDistributedLockHandle second = await tool.Client.CreateLock(to).AcquireAsync();
        }

        Task UntilQueuedAsync(int count) => Eventually.HoldsAsync(
            async () => (await tool.Client.CreateCompositeLock(["/locks/a", "/locks/b"]).InspectAsync())
                .All(queue => queue.Contenders.Count == count && queue.Waiters.All(static waiter => waiter.HeldLocks is not null)),
            static () => "The callers have not queued.");
    }
}
