using System.Diagnostics;

namespace Coordination.Bench.Hosts;

/// <summary>Builds a program outside the checkout, as its user would, so that the repository's build settings do not apply.</summary>
internal static class MeasuredProgram
{
    /// <summary>Publishes a program under <paramref name="directory"/>, and returns the path of its executable.</summary>
    /// <param name="project">The XML inside the project's root element.</param>
    public static string Publish(string directory, string sdk, string project, string source)
    {
        string folder = Directory.CreateDirectory(Path.Combine(directory, Guid.NewGuid().ToString("N"))).FullName;
        File.WriteAllText(Path.Combine(folder, "Program.cs"), source);
        File.WriteAllText(Path.Combine(folder, "Measured.csproj"), $"""
            <Project Sdk="{sdk}">
              <PropertyGroup>
                <OutputType>Exe</OutputType>
                <TargetFramework>net10.0</TargetFramework>
                <ImplicitUsings>enable</ImplicitUsings>
                <NuGetAudit>false</NuGetAudit>
              </PropertyGroup>
              {project}
            </Project>
            """);
        string output = Path.Combine(folder, "published");
        using var build = Process.Start("dotnet", ["publish", folder, "--output", output, "--verbosity", "quiet"]);
        build.WaitForExit();
        return build.ExitCode == 0 ? Path.Combine(output, "Measured") : throw new InvalidOperationException($"Cannot build this project: {project}");
    }
}
