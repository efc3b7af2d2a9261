using System.Diagnostics.CodeAnalysis;

namespace Coordination.Server.Storage;

/// <summary>Tells a missing path from one in a folder that may not be searched. <see cref="Path.Exists"/> returns false for both.</summary>
internal static class PathAccess
{
    public const string Remedy = "Run the command as a user who may read it and enter every folder above it, or grant that access. "
        + "In the Docker image, the user is 1654.";

    /// <exception cref="PathDeniedException">It is unknown whether the file exists.</exception>
    public static bool FileExists([NotNullWhen(true)] string? path) => path is not null && (File.Exists(path) || FalseUnlessDenied(path));

    /// <exception cref="PathDeniedException">It is unknown whether the directory exists.</exception>
    public static bool DirectoryExists(string path) => Directory.Exists(path) || FalseUnlessDenied(path);

    private static bool FalseUnlessDenied(string path)
    {
        try
        {
            _ = File.GetAttributes(path);
            return false;
        }
        catch (UnauthorizedAccessException e)
        {
            throw new PathDeniedException($"Access to {path} is denied. {Remedy}", e);
        }
        catch (Exception e) when (e is IOException or ArgumentException)
        {
            return false;
        }
    }
}

/// <summary>A path that the user named is in a folder that this process may not search.</summary>
internal sealed class PathDeniedException(string message, Exception inner) : UnauthorizedAccessException(message, inner);
