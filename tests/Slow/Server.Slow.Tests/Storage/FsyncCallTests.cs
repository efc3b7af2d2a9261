using System.Net;
using System.Text.Json.Nodes;
using Coordination.Protocol;
using Coordination.Server.Runtime.Persistence;
using Coordination.Server.Storage;
using Coordination.Server.Tests.Hosting;
using Coordination.Testing;

namespace Coordination.Server.Tests.Storage;

/// <summary>Checks that the server's fsyncs reach the kernel, which neither a simulated disk nor a killed process can show.</summary>
[Trait("Category", "Gate")]
public sealed class FsyncCallTests : IDisposable
{
    private static readonly string[] Znodes = ["/first-write", "/second-write", "/third-write"];

    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_server_fsyncs_each_write_before_its_reply_and_each_new_file_with_its_directory(bool usesPortableIO)
    {
        Peers.Require(Peer.Strace);

        SystemCall[] calls = await TraceWritesAsync(usesPortableIO ? await PortableCommandAsync() : ServerProgram.Command);

        foreach (string znode in Znodes)
        {
            int write = Array.FindIndex(calls, call => call.Is("pwrite") && call.Mentions(znode));
            int reply = Array.FindIndex(calls, call => !call.Is("pwrite") && call.Mentions(znode));
            Assert.InRange(write, 0, reply);
            Assert.True(
                Array.Exists(calls[write..reply], call => call.IsSync && call.File == calls[write].File),
                $"{znode} was acknowledged before its log was fsynced.");
        }

        SystemCall[] onDisk = Array.FindAll(calls, call => !call.Is("write") && call.Mentions(_directory.Path));
        foreach (string name in (string[])["data", "data/version-2"])
            AssertDurableName(onDisk, "mkdir", _directory.Combine(name));
        foreach (string name in (string[])["data/session-passwords", "data/version-2/snapshot.0", "data/version-2/log.1"])
        {
            int rename = AssertDurableName(onDisk, "rename", _directory.Combine(name));
            SystemCall last = onDisk[..rename].Last(call => call.File == onDisk[rename].Paths[0]);
            Assert.True(last.IsSync, $"{name} got its name before its content was fsynced.");
        }
    }

    /// <summary>Asserts that the thread that creates a path fsyncs its directory next. Returns the index of the creating call.</summary>
    private static int AssertDurableName(SystemCall[] calls, string creation, string path)
    {
        int index = Array.FindIndex(calls, call => call.Is(creation) && call.Paths[^1] == path);
        Assert.True(index >= 0, $"No {creation} created {path}.");
        SystemCall? next = calls.Skip(index + 1).FirstOrDefault(call => call.Thread == calls[index].Thread);
        Assert.True(
            next is { IsSync: true } && next.File == Path.GetDirectoryName(path),
            $"The directory of {path} was not fsynced. The next call was {next?.Text}");
        return index;
    }

    private async Task<SystemCall[]> TraceWritesAsync(IReadOnlyList<string> program)
    {
        string trace = _directory.Combine("trace");
        await using var server =
            RunningProcess.Start(Peers.Strace, [.. SystemCallTrace.Arguments(trace), .. program, await WriteConfigurationAsync()]);
        string serving = await server.WaitForLineAsync(
            static line => line.Contains("Serving 127.", StringComparison.Ordinal), Hang.Limit, Cancellation);
        using RawClient client = await RawClient.ConnectAsync(IPEndPoint.Parse(serving.Split("Serving ")[1].Split(',')[0]), 30_000);

        // One more write ensures that strace has printed the replies to the others.
        foreach (string znode in Znodes.Append("/end"))
            Assert.Equal(ErrorCode.Ok, (await client.CreateAsync(znode, [])).Header.Error);
        return await SystemCallTrace.ReadAsync(trace);
    }

    private async Task<string> WriteConfigurationAsync()
    {
        string secret = _directory.Combine("secret");
        EnsembleSecret.CreateIfMissing(secret);
        string[] lines =
        [
            "clientPort=0", "clientPortAddress=127.0.0.1", "tickTime=2000", "preAllocSize=64",
            $"dataDir={_directory.Combine("data")}", $"coordination.ensembleSecretFile={secret}",
        ];
        string file = _directory.Combine("zoo.cfg");
        await File.WriteAllLinesAsync(file, lines, Cancellation);
        return file;
    }

    private async Task<IReadOnlyList<string>> PortableCommandAsync()
    {
        string assembly = Path.Combine(AppContext.BaseDirectory, "Coordination.Server.dll");
        JsonNode runtime = JsonNode.Parse(await File.ReadAllTextAsync(Path.ChangeExtension(assembly, "runtimeconfig.json"), Cancellation))!;
        runtime["runtimeOptions"]!["configProperties"]![NativeLinux.PortableSwitch] = true;
        string file = _directory.Combine("portable.runtimeconfig.json");
        await File.WriteAllTextAsync(file, runtime.ToJsonString(), Cancellation);
        return ["dotnet", "exec", "--runtimeconfig", file, assembly];
    }
}
