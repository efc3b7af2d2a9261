using Coordination.Testing;

namespace Coordination.Server.Slow.Tests.Liveness;

/// <summary>Answers the name lookups of child processes from files, with a preloaded library. No lookup reaches the machine's resolver.</summary>
internal sealed class FakeDns : IDisposable
{
    public const string Refuses = "refuses";
    public const string Hangs = "hangs";
    public const string NoSuchName = "unknown";
    public const string Compiler = "/usr/bin/gcc";

    private const string Source = """
        #define _GNU_SOURCE
        #include <dlfcn.h>
        #include <netdb.h>
        #include <stdio.h>
        #include <stdlib.h>
        #include <string.h>
        #include <unistd.h>

        int getaddrinfo(const char *name, const char *service, const struct addrinfo *hints, struct addrinfo **result)
        {
            char path[4096], answer[64] = "";
            snprintf(path, sizeof path, "%s/%s", getenv("FAKE_DNS"), name);
            FILE *file = fopen(path, "r");
            if (!file)
                return EAI_NONAME;
            fgets(answer, sizeof answer, file);
            fclose(file);
            while (!strcmp(answer, "hangs"))
                pause();
            if (!strcmp(answer, "unknown"))
                return EAI_NONAME;
            if (!strcmp(answer, "refuses"))
                return EAI_AGAIN;
            return ((typeof(&getaddrinfo))dlsym(RTLD_NEXT, "getaddrinfo"))(answer, service, hints, result);
        }
        """;

    private readonly TempDirectory _directory = new();

    public static void RequireCompiler() =>
        Assert.SkipUnless(File.Exists(Compiler) || Environment.GetEnvironmentVariable(Peers.RequiredVariable) == "1", "gcc is not installed.");

    /// <summary>Builds the library, and returns the environment variables that make a process use it.</summary>
    public async Task<Dictionary<string, string?>> BuildAsync()
    {
        RequireCompiler();
        string library = _directory.Combine("dns.so");
        await ProcessRunner.CheckAsync(Compiler, ["-shared", "-fPIC", "-x", "c", "-o", library, "-"], new() { Input = Source }, Cancellation);
        return new(StringComparer.Ordinal) { ["LD_PRELOAD"] = library, ["FAKE_DNS"] = _directory.Path };
    }

    /// <param name="answer">An IP address, <see cref="NoSuchName"/>, <see cref="Refuses"/> or <see cref="Hangs"/>.</param>
    public void Set(string name, string answer)
    {
        File.WriteAllText(_directory.Combine("next"), answer);
        File.Move(_directory.Combine("next"), _directory.Combine(name), overwrite: true);
    }

    public void Dispose() => _directory.Dispose();
}
