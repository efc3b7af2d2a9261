using System.Collections.Concurrent;
using System.Diagnostics;

namespace Coordination.Testing;

/// <summary>
/// A small Java test program, compiled once per test run. Running the source file directly would recompile it each time, which takes longer
/// than the program itself.
/// </summary>
public static class JavaProgram
{
    private static readonly ConcurrentDictionary<string, Lazy<string>> Compiled = new(StringComparer.Ordinal);

    /// <summary>Compiles <c>java/NAME.java</c> if necessary, and returns the class path and class name arguments for the JVM.</summary>
    public static string[] Arguments(string name, string classPath)
    {
        string classes = Compiled.GetOrAdd(name, _ => new Lazy<string>(() => Compile(name, classPath))).Value;
        return ["-cp", $"{classes}:{classPath}", name];
    }

    private static string Compile(string name, string classPath)
    {
        string source = Path.Combine(AppContext.BaseDirectory, "java", $"{name}.java");
        string classes = Path.Combine(AppContext.BaseDirectory, "java", "classes", Environment.ProcessId.ToString(System.Globalization.CultureInfo.InvariantCulture));
        Directory.CreateDirectory(classes);
        AppDomain.CurrentDomain.ProcessExit += (_, _) => Delete(classes);
        var info = new ProcessStartInfo(Peers.Java)
        {
            ArgumentList =
            {
                "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-m", "jdk.compiler/com.sun.tools.javac.Main", "-proc:none", "-cp", classPath, "-d", classes, source,
            },
            RedirectStandardError = true,
            UseShellExecute = false,
        };
        using Process compiler = Process.Start(info) ?? throw new InvalidOperationException("Java did not start.");
        string output = compiler.StandardError.ReadToEnd();
        compiler.WaitForExit();
        return compiler.ExitCode == 0 ? classes : throw new InvalidOperationException($"{source} does not compile:\n{output}");
    }

    private static void Delete(string classes)
    {
        if (Directory.Exists(classes))
            Directory.Delete(classes, recursive: true);
    }
}
